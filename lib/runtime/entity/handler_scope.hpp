// Tells the library which entity's code is running on this thread.
#pragma once

#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

#include "base/model/behaviour.hpp"
#include "shardbus/entity.hpp"

namespace shardbus::runtime {

// A handler that can wait for a reply.
class WaitingCaller {
 public:
  virtual ~WaitingCaller() = default;
  // Returns `headers` with the call chain, and shortens `timeout` to the handler's deadline.
  // Errors: expired.
  virtual Result<std::string> prepare_ask(std::string_view headers, milliseconds& timeout) = 0;
};

struct HandlerEnvironment {
  std::weak_ptr<Messenger> via;  // for reply ports that the handler keeps or decodes
  Context context;
  std::vector<Effect> effects{};  // applied when the entity's code returns or suspends
  WaitingCaller* caller = nullptr;
};

class HandlerScope {
 public:
  explicit HandlerScope(HandlerEnvironment& environment)
      : before_(std::exchange(slot(), &environment)) {}
  ~HandlerScope() { slot() = before_; }
  HandlerScope(const HandlerScope&) = delete;
  HandlerScope& operator=(const HandlerScope&) = delete;

  [[nodiscard]] static HandlerEnvironment* current() { return slot(); }

 private:
  static HandlerEnvironment*& slot() {
    [[gnu::tls_model("initial-exec")]] thread_local HandlerEnvironment* environment = nullptr;
    return environment;
  }

  HandlerEnvironment* before_;
};

inline std::unique_ptr<Entity> create_entity(const EntityType& type, const Context& context) {
  std::unique_ptr<Entity> entity = type.create(context);
  if (entity == nullptr) throw std::runtime_error("the type's factory made no entity");
  return entity;
}

}  // namespace shardbus::runtime

// Tells the library which entity's code is running on this thread.
#pragma once

#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

#include "base/model/changes.hpp"
#include "runtime/entity/message_trace.hpp"
#include "runtime/entity/state_guard.hpp"
#include "shardbus/entity.hpp"
#include "wire/envelope.hpp"

namespace shardbus::runtime {

class TurnWork;

// A handler that can wait for a reply.
class WaitingCaller {
 public:
  virtual ~WaitingCaller() = default;
  // Returns `headers` with the call chain, and shortens `timeout` to the handler's deadline.
  // Errors: expired.
  virtual Result<std::string> prepare_ask(std::string_view headers, milliseconds& timeout) = 0;
  // Whether another activation may have taken its place.
  [[nodiscard]] virtual bool abandoned() const = 0;
};

// One activation of an entity of a known shard.
struct ActivationName {
  std::string id;
  std::uint64_t number = 0;  // of the turn that began it
};

// The stored side of one turn of a durable entity.
struct DurableTurn {
  static void* operator new(std::size_t bytes) { return detail::take_block(bytes); }
  static void operator delete(void* block) { detail::give_block(block, sizeof(DurableTurn)); }

  Recovery before;
  std::vector<Effect> timers;  // applied unless it is rolled back
  bool asked = false;          // another entity, which no rollback takes back
  bool stores_events = false;
  bool read_only = false;
  bool is_draft = false;  // the entity has nothing stored, and has had no write
  // The rest is for entities of this process.
  bool stale = false;      // the handler did not run, because the object has to be replaced first
  bool tainted = false;    // if the turn is rolled back, the object has to be replaced
  bool replaying = false;  // its stored data is being applied
  bool applying = false;   // an emitted event; it stays set if that throws
  std::vector<Changes::Reply> late_replies;  // given between turns; constant while it runs
  std::uint64_t activation = 0;              // see ActivationName
  ReplyAddress outbox_port;                  // if its only message is from an outbox
  Entity* entity = nullptr;                  // once it has recovered
  StateGuard guard;
  std::shared_ptr<TurnWork> work;
  std::shared_ptr<GuardedObject> replaced;  // by this turn, on a testing node
};

struct HandlerEnvironment {
  std::weak_ptr<Messenger> via;  // for reply ports that the handler keeps or decodes
  Context context;
  TurnResult result{};  // submitted when the entity's code returns or suspends
  WaitingCaller* caller = nullptr;
  DurableTurn* durable = nullptr;
  MessageTrace* trace = nullptr;
  const wire::Message* message = nullptr;  // the first that is being handled
  std::string drawn_id{};                  // instead of an operation id, once it is needed
  std::stop_source cancellation{std::nostopstate};
};

class HandlerScope {
 public:
  explicit HandlerScope(HandlerEnvironment& environment)
      : before_(std::exchange(slot(), &environment)) {}
  ~HandlerScope() { slot() = before_; }
  HandlerScope(const HandlerScope&) = delete;
  HandlerScope& operator=(const HandlerScope&) = delete;

  [[nodiscard]] static HandlerEnvironment* current() { return slot(); }
  [[nodiscard]] static DurableTurn* durable_turn() {
    return slot() == nullptr ? nullptr : slot()->durable;
  }
  // While a handler waits, callbacks that run on its thread are not part of its trace or its turn.
  class Waiting {
   public:
    Waiting() { swap(); }
    ~Waiting() { swap(); }
    Waiting(const Waiting&) = delete;
    Waiting& operator=(const Waiting&) = delete;

   private:
    void swap() {
      if (slot() == nullptr) return;
      std::swap(slot()->trace, trace_);
      std::swap(slot()->durable, durable_);
    }
    MessageTrace* trace_ = nullptr;
    DurableTurn* durable_ = nullptr;
  };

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

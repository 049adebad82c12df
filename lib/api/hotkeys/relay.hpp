// What the messengers of the read cache and of split keys share.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.hpp"
#include "shardbus/message.hpp"

namespace shardbus::detail {

// An Outgoing that outlives the call.
struct KeptMessage {
  explicit KeptMessage(const Outgoing& message)
      : type(message.type),
        id(message.id),
        method(message.method),
        payload(message.payload),
        headers(message.headers),
        from_entity(message.from_entity) {
    if (message.stop != nullptr) stop = *message.stop;
  }
  [[nodiscard]] Outgoing to(std::string_view entity) const {
    return {type, entity, method, payload, headers, from_entity, stop ? &*stop : nullptr};
  }

  std::string type, id, method, payload, headers;
  bool from_entity;
  std::optional<std::stop_token> stop;
};

// The methods that an application has declared read-only.
class ReadMethods {
 public:
  // Throws std::invalid_argument if there are none.
  explicit ReadMethods(std::vector<std::string> names);
  [[nodiscard]] bool has(std::string_view method) const;

 private:
  std::vector<std::string> names_;
};

std::optional<std::string_view> operation_of(const Outgoing& message);
// Rounded up; not above 0 once the deadline has passed.
milliseconds time_until(Time deadline);

// Messenger::ask_and_wait in terms of `via.ask`, with a running handler's deadline and call chain.
Result<std::string> ask_blocking(Messenger& via, const Outgoing& message, milliseconds timeout);

}  // namespace shardbus::detail

// Checks what users hand in.
#pragma once

#include "shardbus/entity.hpp"
#include "shardbus/message.hpp"
#include "shardbus/options.hpp"
#include "wire/limits.hpp"
#include "wire/text.hpp"

namespace shardbus::transport {

// Errors: invalid_argument or bad_address, naming the option, its value, and its range.
Status validate(const NodeOptions& options);
Status validate(const EntityType& type);
// What of a message is not as it must be: nearly always nothing, and that costs no Status. Whoever
// gets a text that is not UTF-8 drops the rest of its frame, and with it what others have sent.
enum class Fault : std::uint8_t { none, type, id, method, payload, timeout, headers };
[[nodiscard]] bool headers_fit(const Outgoing& message);

[[nodiscard]] inline bool is_text(std::string_view text, std::size_t most) {
  return !text.empty() && text.size() <= most && wire::valid_utf8(text);
}
[[nodiscard]] inline Fault fault_of(const Outgoing& message) {
  if (!is_text(message.type, wire::kTypeBytesMax)) return Fault::type;
  if (message.id.size() > wire::kEntityIdBytesMax) return Fault::id;
  if (!is_text(message.method, wire::kMethodBytesMax)) return Fault::method;
  if (!message.headers.empty() && !headers_fit(message)) return Fault::headers;
  return message.payload.size() > wire::kPayloadBytesMax ? Fault::payload : Fault::none;
}
[[nodiscard]] inline Fault fault_of(const Outgoing& message, milliseconds timeout) {
  const bool in_range = timeout.count() >= 1 && timeout.count() <= wire::kTimeLeftMsMax;
  const Fault fault = fault_of(message);
  return fault != Fault::none || in_range ? fault : Fault::timeout;
}
// The same for people. Errors: invalid_argument, too_large.
Status explain(Fault fault, const Outgoing& message, milliseconds timeout = {});

}  // namespace shardbus::transport

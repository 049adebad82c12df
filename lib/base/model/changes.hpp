// What passes between a durable entity's host and its node.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/model/behaviour.hpp"
#include "shardbus/message.hpp"
#include "shardbus/store_records.hpp"

namespace shardbus {

inline constexpr std::size_t kChangeBytesMax = std::size_t{256} << 20;

// Runs no handler, and stores the state.
inline constexpr std::string_view kSaveMethod = "$save";
// Likewise, and stores the view.
inline constexpr std::string_view kViewMethod = "$view";

struct OwnedReply {
  static OwnedReply of(const ReplyView& reply) {
    if (reply.error == Errc::rejected)
      return {reply.error, std::string(reply.text).append(1, '\0').append(reply.payload)};
    return {reply.error, std::string(reply.ok() ? reply.payload : reply.text)};
  }
  // For an error that the node itself raises. `of` drops a cause, as a handler must not set one.
  static OwnedReply with_fields(const ReplyView& error) {
    return {error.error, std::string(error.text).append(error.payload),
            static_cast<std::uint8_t>(error.payload.size())};
  }
  [[nodiscard]] ReplyView view() const {
    const std::string_view both = data;
    if (code == Errc::ok) return {code, {}, both};
    const std::size_t end = code == Errc::rejected ? both.find('\0') : std::string_view::npos;
    if (end != std::string_view::npos) return {code, both.substr(0, end), both.substr(end + 1)};
    const std::size_t text_bytes = both.size() - field_bytes;
    return {code, both.substr(0, text_bytes), both.substr(text_bytes)};
  }

  Errc code = Errc::ok;
  std::string data{};            // the payload, the text of an error, or a rejection (CALLS.md)
  std::uint8_t field_bytes = 0;  // at the end of `data`; such a reply is never stored
};

inline store::OutboxMessage owned_message(const Outgoing& message) {
  return {0,
          std::string(message.type),
          std::string(message.id),
          std::string(message.method),
          std::string(message.headers),
          std::string(message.payload)};
}
inline Outgoing view_of(const store::OutboxMessage& message) {
  return {message.type, message.id, message.method, message.payload, message.headers, true};
}
// With an allowance for the strings themselves, so that empty messages count.
inline std::size_t bytes_of(const store::OutboxMessage& message) {
  return sizeof message + message.id.size() + message.headers.size() + message.payload.size();
}

// An entity before a turn. The events are present only for an activation.
struct Recovery {
  std::uint64_t revision = 0;
  store::State state{};
  std::vector<store::Event> events{};
};

// What one turn did. It is committed as a whole, or not at all.
struct Changes {
  struct Reply {
    ReplyAddress to;
    OwnedReply reply;
  };

  [[nodiscard]] bool alters_entity() const { return state || !events.empty() || erase; }
  [[nodiscard]] std::size_t bytes() const {
    std::size_t total = state && *state ? (*state)->size() : 0;
    for (const std::string& event : events) total += sizeof(store::Event) + event.size();
    for (const store::OutboxMessage& tell : tells) total += bytes_of(tell);
    for (const Effect& one : reminders) total += sizeof one + one.timer.payload.size();
    return total;
  }

  std::uint32_t version = 0;
  std::optional<std::shared_ptr<const std::string>> state{};  // null: it no longer has one
  std::vector<std::string> events{};
  bool erase = false;
  std::vector<store::OutboxMessage> tells{};
  std::vector<Effect> reminders{};
  std::vector<Reply> replies{};
  bool has_view = false;  // the host has one for the type; otherwise a change removes the view
  std::optional<std::string> view{};  // packed, until the node has turned it into JSON
  // With a new entity's first snapshot: its state before any event, if that may not recur.
  std::shared_ptr<const std::string> initial{};
  // With a snapshot: the events up to this revision are not needed, whatever `keep_events` says.
  std::uint64_t trim_to = 0;
  bool wants_snapshot = false;  // see Context::snapshot
};

// What a backend reports of a turn. A handler that has only suspended has no outcome yet.
struct TurnResult {
  std::optional<TurnOutcome> outcome{};
  std::string error{};
  std::shared_ptr<const std::string> saved{};  // by a deactivation, for a move
  std::vector<Effect> effects{};
  Changes changes{};    // of a durable entity
  bool intact = false;  // a refusal has left the entity as it was
};

}  // namespace shardbus

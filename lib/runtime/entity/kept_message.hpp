// A message of an entity here that waits for its turn on this node: kept in parts, as nearly all of
// them are handled and not sent on, so that nobody has to read an envelope again.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "core/region/region_types.hpp"
#include "wire/codec.hpp"
#include "wire/writer.hpp"

namespace shardbus::runtime {

class KeptMessage {
 public:
  KeptMessage() = default;
  KeptMessage(std::uint64_t sender, const wire::Message& message, Time deadline) {
    keep(sender, message, deadline);
  }
  explicit KeptMessage(const core::Parked& parked)
      : KeptMessage(parked.sender, wire::own_envelope(parked.envelope).message, parked.deadline) {}

  // Instead of what was kept here before.
  void keep(std::uint64_t sender, const wire::Message& message, Time deadline) {
    sender_ = sender;
    deadline_ = deadline;
    message_ = message;
    const std::size_t all = message.bytes() + message.correlation.opaque.size();
    if (bytes_ == nullptr || all > room_) {
      bytes_ = std::make_unique_for_overwrite<char[]>(all);
      room_ = all;
    }
    char* at = bytes_.get();
    const auto own = [&at](std::string_view& part) {
      const char* const begin = at;
      at = wire::put_raw(at, part);
      part = {begin, part.size()};
    };
    own(message_.id);
    own(message_.method);
    own(message_.payload);
    if (!message.headers.empty()) own(message_.headers);
    if (!message.correlation.opaque.empty()) own(message_.correlation.opaque);
  }
  // It is over, and another one may be kept here: only a small one's memory stays.
  void end() {
    if (room_ <= kRoomKept) return;
    bytes_.reset();
    room_ = 0;
  }

  [[nodiscard]] std::size_t bytes() const { return message_.bytes(); }
  [[nodiscard]] std::uint64_t sender() const { return sender_; }
  [[nodiscard]] Time deadline() const { return deadline_; }
  [[nodiscard]] NodeKey asker() const { return message_.correlation.node; }
  [[nodiscard]] std::uint64_t slot() const { return message_.correlation.slot; }

  // Without a valid type.
  [[nodiscard]] const wire::Message& message() const { return message_; }
  // For as long as this stays where it is, until `end`. `type`: the name of the entity type.
  [[nodiscard]] const wire::Message& view(std::string_view type) {
    message_.type = type;
    return message_;
  }
  // As it moves on with its shard.
  [[nodiscard]] core::Parked parked(std::string_view type) const {
    core::Parked parked{sender_, message_.generation, {}, deadline_, asker(), slot()};
    wire::Message message = message_;
    message.type = type;
    wire::encode(parked.envelope, message);
    return parked;
  }

 private:
  static constexpr std::size_t kRoomKept = 1024;

  std::uint64_t sender_ = 0;
  Time deadline_ = kNever;
  wire::Message message_;          // its views are of `bytes_`, but for the type and what is empty
  std::unique_ptr<char[]> bytes_;  // which stay where they are when this moves
  std::size_t room_ = 0;
};

}  // namespace shardbus::runtime

// What callers read when a message is refused before it has left the process.
#pragma once

#include <string_view>

#include "shardbus/status.hpp"

namespace shardbus::core {

inline constexpr std::string_view kAsksFull = "pending asks are at their limit";
inline constexpr std::string_view kWayFull = "too many messages wait to be sent";
inline constexpr std::string_view kNoShard =
    "the type's custom partitioner gives no shard for this id; `shardbusctl where` says why";

// The text beside the code: what is full, else the entity type that was called.
inline std::string_view reason_of(Errc code, std::string_view type) {
  if (code == Errc::invalid_argument) return kNoShard;
  return code == Errc::overloaded ? kWayFull : type;
}

}  // namespace shardbus::core

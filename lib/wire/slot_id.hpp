// Operation ids that replace one another (PROTOCOL.md, "Slot ids").
#pragma once

#include <string_view>

namespace shardbus::wire {

inline constexpr std::string_view kSlotIdMarker = "\xffsl1";
inline constexpr std::size_t kSlotBytes = 16;  // with the marker; the number of its use follows
inline constexpr std::size_t kSlotIdBytes = kSlotBytes + 2;

inline bool is_slot_id(std::string_view operation) {
  return operation.size() == kSlotIdBytes && operation.starts_with(kSlotIdMarker);
}

}  // namespace shardbus::wire

// Questions about what an entity's `save` gave. The functions are pure, and accept any bytes.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace shardbus::runtime {

enum class ArrayOrder : bool { ignored, counts };

// The first place at which the two differ, such as `state.items[2]`. The order of a map is ignored.
std::optional<std::string> differing_field(std::string_view one, std::string_view other,
                                           ArrayOrder order);
// Whether all its values are nil, false, zero or empty.
bool is_blank_state(std::string_view state);
// Whether one of its values could have been read from a clock.
bool may_hold_time(std::string_view state);

}  // namespace shardbus::runtime

// The constants of a stored patch (lib/wire/DURABLE.md). A detail of map.hpp.
#pragma once

#include <cstdint>
#include <string_view>

namespace shardbus::detail {

inline constexpr std::string_view kPatchMarker = "\x94\xa6$patch";
inline constexpr std::uint8_t kPatchVersion = 1;
inline constexpr std::int8_t kEditExtension = 80;

}  // namespace shardbus::detail

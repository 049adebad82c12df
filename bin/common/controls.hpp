// Characters that act on a terminal or reorder a line instead of being shown.
#pragma once

#include <cstddef>
#include <string_view>

namespace shardbus_tools {

// The size in UTF-8 of the one that `text` begins with; 0 if it begins with something else.
inline std::size_t control_size(std::string_view text) {
  const auto at = [text](std::size_t i) {
    return i < text.size() ? static_cast<unsigned char>(text[i]) : 0x20;
  };
  if (at(0) < 0x20 || at(0) == 0x7f) return 1;
  if (at(0) == 0xc2 && (at(1) & 0xe0) == 0x80) return 2;  // U+0080 to U+009F
  const bool breaks_or_overrides = at(1) == 0x80 && at(2) >= 0xa8 && at(2) <= 0xae;  // U+2028...
  const bool isolates = at(1) == 0x81 && at(2) >= 0xa6 && at(2) <= 0xa9;             // U+2066...
  return at(0) == 0xe2 && (breaks_or_overrides || isolates) ? 3 : 0;
}

}  // namespace shardbus_tools

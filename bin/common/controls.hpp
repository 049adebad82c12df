// Characters that act on a terminal or reorder a line instead of being shown.
#pragma once

#include <array>
#include <cstddef>
#include <cstdio>
#include <string>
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

// The size of the UTF-8 character that a non-empty `text` begins with; 0 if there is none.
inline std::size_t character_size(std::string_view text) {
  const auto first = static_cast<unsigned char>(text[0]);
  if (first < 0x80) return 1;
  const std::size_t size = 2U + (first >= 0xe0 ? 1U : 0U) + (first >= 0xf0 ? 1U : 0U);
  if (first < 0xc2 || first > 0xf4 || text.size() < size) return 0;
  for (const char next : text.substr(1, size - 1)) {
    if ((static_cast<unsigned char>(next) & 0xc0U) != 0x80) return 0;
  }
  const bool overlong =
      (first == 0xe0 && text < "\xe0\xa0") || (first == 0xf0 && text < "\xf0\x90");
  const bool unassignable =
      (first == 0xed && text >= "\xed\xa0") || (first == 0xf4 && text >= "\xf4\x90");
  return overlong || unassignable ? 0 : size;
}

inline bool is_utf8(std::string_view text) {
  while (!text.empty()) {
    const std::size_t size = character_size(text);
    if (size == 0) return false;
    text.remove_prefix(size);
  }
  return true;
}

// The last step of all output. Controls other than newline and tab become \uXXXX, so JSON and TOML
// keep their meaning. Bytes that are not UTF-8, which may be C1 controls too, become \xNN.
inline std::string escape_controls(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const std::size_t size = character_size(text);
    if (size > 0 && (control_size(text) == 0 || text[0] == '\n' || text[0] == '\t')) {
      out += text.substr(0, size);
    } else {
      unsigned code = static_cast<unsigned char>(text[0]) & (size > 1 ? 0x1fU : 0xffU);
      for (std::size_t i = 1; i < size; ++i)
        code = code << 6U | (static_cast<unsigned char>(text[i]) & 0x3fU);
      std::array<char, 12> escape{};
      std::snprintf(escape.data(), escape.size(), size == 0 ? "\\x%02x" : "\\u%04x", code);
      out += escape.data();
    }
    text.remove_prefix(size == 0 ? 1 : size);
  }
  return out;
}

inline void print_to_stderr(std::string_view line) {
  std::fprintf(stderr, "%s\n", escape_controls(line).c_str());
}

}  // namespace shardbus_tools

// Recognises text files that are not UTF-8.
#pragma once

#include <string_view>

namespace shardbus::security {

// As Windows PowerShell writes it when output is redirected.
[[nodiscard]] inline bool is_utf16(std::string_view text) {
  return text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff");
}

inline constexpr const char* kUtf16Fault = "the file is UTF-16; save it as UTF-8";

}  // namespace shardbus::security

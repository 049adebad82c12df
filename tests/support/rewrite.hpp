#pragma once

#include <cstdlib>
#include <string_view>

namespace shardbus::test {

// Whether tests write their expected files instead of comparing with them.
inline bool rewrites_files() {
  const char* value = std::getenv("SHARDBUS_REWRITE");
  return value != nullptr && std::string_view(value) == "1";
}

}  // namespace shardbus::test

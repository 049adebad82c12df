// The line with which shardbusd gives up.
#pragma once

#include <cstdio>
#include <string>

#include "daemon/exit_codes.hpp"

namespace shardbusd {

inline Exit fail(Exit code, const std::string& text) {
  std::fprintf(stderr, "shardbusd: error: %s\n", text.c_str());
  return code;
}

}  // namespace shardbusd

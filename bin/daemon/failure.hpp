// The line with which shardbusd gives up.
#pragma once

#include <string>

#include "common/controls.hpp"
#include "daemon/exit_codes.hpp"

namespace shardbusd {

inline Exit fail(Exit code, const std::string& text) {
  shardbus_tools::print_to_stderr("shardbusd: error: " + text);
  return code;
}

}  // namespace shardbusd

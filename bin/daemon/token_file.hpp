// The file of http_token_file.
#pragma once

#include <shardbus/status.hpp>
#include <string>

namespace shardbusd {

// Returns the token without the white space around it.
// Errors: invalid_argument (names the file and its fault, never its content).
shardbus::Result<std::string> read_token_file(const std::string& path);

}  // namespace shardbusd

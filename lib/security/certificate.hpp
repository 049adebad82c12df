// The text format of ZeroMQ certificates, as CZMQ and pyzmq write it.
#pragma once

#include <string>
#include <string_view>

#include "shardbus/security.hpp"

namespace shardbus::security {

// Checks the form of each key, but not that they are a pair.
// Errors: invalid_argument, with `name` and the line.
Result<KeyPair> parse_certificate(std::string_view text, const std::string& name);
// A public certificate if there is no secret key.
std::string format_certificate(const KeyPair& keys);

}  // namespace shardbus::security

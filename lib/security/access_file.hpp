// Reads the TOML access file, which lib/docs/deploy/security.md describes.
#pragma once

#include <string>
#include <string_view>

#include "core/access/policy.hpp"
#include "shardbus/status.hpp"

namespace shardbus::security {

inline constexpr std::size_t kAccessFileBytesMax = std::size_t{16} << 20;

// `own_key`: the node's public key. It comes first in the policy's node keys, listed or not.
// Errors: invalid_argument, with a line of text for each fault that starts with `name` and its line
// number; config_mismatch (built without toml++).
Result<access::Policy> parse_access_file(std::string_view text, const std::string& name,
                                         const std::string& own_key);

}  // namespace shardbus::security

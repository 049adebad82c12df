// The fields of a payload that its sender has filled in, but that nobody has set.
#pragma once

#include <string>
#include <string_view>

namespace shardbus::release {

// `unset` is the value of the header `$unset` (lib/wire/RELEASES.md). Whatever does not fit the
// payload is ignored, and bytes that are no value stay as they are.
std::string without_unset(std::string_view payload, std::string_view unset);

}  // namespace shardbus::release

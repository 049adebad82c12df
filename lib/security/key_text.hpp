// CURVE keys as text.
#pragma once

#include <string>
#include <string_view>

namespace shardbus::security {

// Why `text` is no key, as in "has 39 characters instead of 40"; empty if it is one. Never repeats
// the text.
[[nodiscard]] std::string fault_of_key(std::string_view text);

// A user's text for an error message: clipped, and without anything that may be a key.
[[nodiscard]] std::string without_keys(std::string_view text);

}  // namespace shardbus::security

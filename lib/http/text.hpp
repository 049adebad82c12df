// Bytes of unknown origin as text.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "wire/text.hpp"

namespace shardbus::http {

using wire::as_utf8;

std::string to_hex(std::string_view bytes);
std::optional<std::string> from_hex(std::string_view hex);
// Short enough for an error text.
std::string excerpt(std::string_view bytes);
// These two know only ASCII.
std::string lower_case(std::string_view text);
bool is_printable(std::string_view text);
// Removes and returns what precedes the first `separator`, or all. Removes the separator too.
std::string_view take_until(std::string_view& text, char separator);

}  // namespace shardbus::http

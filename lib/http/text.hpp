// Bytes of unknown origin as text.
#pragma once

#include <string>
#include <string_view>

namespace shardbus::http {

// Replaces each byte that is not part of a UTF-8 character by \xNN.
std::string as_utf8(std::string_view bytes);
std::string to_hex(std::string_view bytes);

}  // namespace shardbus::http

// Stored values as text for people.
#pragma once

#include <string>
#include <string_view>

namespace shardbus::http {

// MessagePack in the style of JSON, and any other bytes in hex. The result is UTF-8, and ends
// with an ellipsis after about `limit` bytes. The work depends on `limit`, not on the value.
std::string preview(std::string_view bytes, std::size_t limit);

}  // namespace shardbus::http

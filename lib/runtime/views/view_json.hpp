// A view is MessagePack on the wire, and JSON in the store.
#pragma once

#include <string>
#include <string_view>

#include "shardbus/status.hpp"

namespace shardbus::runtime {

inline constexpr std::size_t kViewBytesMax = 65536;  // as JSON
inline constexpr int kViewDepthMax = 24;             // leaves room for the reply around it

// Gives JSON that PostgreSQL accepts as jsonb, or nothing for nil.
// Errors: handler_failed (it names the field), too_large.
Result<std::string> view_to_json(std::string_view packed);
// Errors: store_corrupt.
Result<std::string> view_from_json(std::string_view json);

}  // namespace shardbus::runtime

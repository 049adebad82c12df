// The fields of a view that queries and indexes name.
#pragma once

#include "core/release/description.hpp"

namespace shardbus::release {

// Every shape that the path, such as `venue.city`, has in these views. The result borrows from
// them. Errors: invalid_argument, with the nearest name, if it has none.
Result<std::vector<const Shape*>> shapes_of_field(const std::vector<const Shape*>& views,
                                                  std::string_view path);

// Such as "(owner, created)".
std::string index_text(const IndexFields& fields);
// Errors: invalid_argument, which names the index.
Status check_indexes(const Description& description);

}  // namespace shardbus::release

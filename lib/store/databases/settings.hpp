// The rules for tags, pool sizes and confined types. A breach throws ResultError with
// invalid_argument.
#pragma once

#include "shardbus/databases.hpp"

namespace shardbus::store::databases {

// Two connections may be reserved, for renewals and for tools.
constexpr bool is_pool_size(std::uint32_t connections) {
  return connections == 0 || (connections >= 3 && connections <= 64);
}

void check_tags(const Tags& tags);
void change_database(Database& database, const DatabaseChange& change);
// Covers both ends of a move on record, so neither resuming it nor rolling it back needs a check.
// A breach that was there `before` is let pass: a whole restore can leave one, and a move ends it.
void require_confinement(const Directory& directory, const Directory& before,
                         const std::string& type, const std::string& remedy);

}  // namespace shardbus::store::databases

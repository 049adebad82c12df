// The shortcut in commit_one.sql.
#pragma once

#include "store/postgresql/server_indexes.hpp"

namespace shardbus::store::postgresql {

// `commit` has one shard, of the type with this number. False: nothing has changed.
bool try_commit_one(Connection& connection, const RowTypes& types, const DriverOptions& options,
                    std::int64_t type, const Commit& commit);

}  // namespace shardbus::store::postgresql

// EntityScrubber::scrub for one database. Errors are thrown as ResultError.
#pragma once

#include "store/postgresql/connection.hpp"

namespace shardbus::store::postgresql {

// `type` is the number of the entity's type here, or 0.
Scrubbed scrub_entity(Connection& db, const std::string& cluster, std::int64_t type,
                      const Scrub& what);

}  // namespace shardbus::store::postgresql

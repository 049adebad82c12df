// Checks a database file, and creates or migrates its schema.
#pragma once

#include "store/sqlite/connection.hpp"

namespace shardbus::store::sqlite {

// The text of this folder's SQL files: version 1, and the step from there to version 2. The build
// generates the definitions.
const char* schema_sql();
const char* upgrade_sql();

// Returns the database's identity. Throws ResultError, and leaves a file that it refuses unchanged.
std::string prepare_file(Connection& connection, const DriverOptions& options);
std::uint32_t schema_version(Connection& connection);
// Whether a restore of the cluster has begun and not finished.
bool is_restoring(Connection& connection, const DriverOptions& options);

}  // namespace shardbus::store::sqlite

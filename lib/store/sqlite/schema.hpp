// Checks a database file, and creates its schema.
#pragma once

#include "store/sqlite/connection.hpp"

namespace shardbus::store::sqlite {

// The text of this folder's SQL files. The build generates the definition.
const char* schema_sql();

// Returns the database's identity. Throws ResultError, and leaves a file that it refuses unchanged.
std::string prepare_file(Connection& connection, const DriverOptions& options);

}  // namespace shardbus::store::sqlite

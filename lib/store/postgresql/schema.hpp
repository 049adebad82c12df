// Checks a database, and creates its schema. Errors are thrown as ResultError.
#pragma once

#include "store/postgresql/connection.hpp"
#include "store/postgresql/row_array.hpp"

namespace shardbus::store::postgresql {

// The text of this folder's SQL files. The build generates the definition.
const char* schema_sql();

// For the first connection of a store. Returns the database's identity.
std::string prepare_database(Connection& connection, const DriverOptions& options,
                             const LogSink& log);
// Closes the connection and throws unless this is still that database, and still usable.
void verify_database(Connection& connection, const DriverOptions& options,
                     const std::string& identity);
RowTypes read_row_types(Connection& connection);

}  // namespace shardbus::store::postgresql

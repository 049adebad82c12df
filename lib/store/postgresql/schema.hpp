// Checks a database, and creates or migrates its schema. Errors are thrown as ResultError.
#pragma once

#include "store/postgresql/connection.hpp"
#include "store/postgresql/row_array.hpp"

namespace shardbus::store::postgresql {

// The versions of the schema that add these. Nodes need the first, and can do without the others.
inline constexpr std::uint32_t kFloorVersion = 3;
inline constexpr std::uint32_t kViewsVersion = 4;
inline constexpr std::uint32_t kOperationLogVersion = 5;
inline constexpr std::uint32_t kNewestVersion = 7;

// The SQL that leads to a version from the one before. The build makes it of this folder's files.
const char* schema_sql(std::uint32_t version);

// For the first connection of a store. Returns the database's identity.
std::string prepare_database(Connection& connection, const DriverOptions& options,
                             const LogSink& log);
// Closes the connection and throws unless this is still that database, and still usable.
void verify_database(Connection& connection, const DriverOptions& options,
                     const std::string& identity);
// Does nothing if it is current. It stops at an optional version that the user may not install.
void upgrade_schema(Connection& connection);
std::uint32_t schema_version(Connection& connection);
// Whether a restore of the cluster has begun and not finished.
bool is_restoring(Connection& connection, const DriverOptions& options);
RowTypes read_row_types(Connection& connection);

}  // namespace shardbus::store::postgresql

// Checks a database file, and creates or migrates its schema.
#pragma once

#include "store/sqlite/connection.hpp"

namespace shardbus::store::sqlite {

// The versions of the schema that add views and indexes.
inline constexpr std::uint32_t kViewsVersion = 3;
inline constexpr std::uint32_t kIndexesVersion = 4;  // also the highest `meta.version`
inline constexpr std::uint32_t kNewestVersion = 5;

// The SQL that leads to a version from the one before. The build makes it of this folder's files.
const char* schema_sql(std::uint32_t version);

// Returns the database's identity. Throws ResultError, and leaves a file that it refuses unchanged.
std::string prepare_file(Connection& connection, const DriverOptions& options);
std::uint32_t schema_version(Connection& connection);
// In a write transaction; see base/model/epoch_floor.hpp.
void raise_epoch_floor(Connection& connection, std::uint64_t epoch);
// Whether a restore of the cluster has begun and not finished.
bool is_restoring(Connection& connection, const DriverOptions& options);

}  // namespace shardbus::store::sqlite

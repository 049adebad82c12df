// The stored form of the directory. Errors are thrown as ResultError.
#pragma once

#include "shardbus/databases.hpp"
#include "store/postgresql/connection.hpp"

namespace shardbus::store::databases {

using postgresql::Connection;
using postgresql::Rows;

inline constexpr std::size_t kDatabasesMax = 64;

// The public type keeps its layout for programs that were linked with a release.
struct DirectoryRecord : Directory {
  // The last version that a release before 0.4.0 has stored, or 0; see store/custody.hpp.
  std::uint64_t older_tool_version = 0;
  bool operator==(const DirectoryRecord&) const = default;
};

// Version 0 and no databases unless the stored one is newer than `known`.
DirectoryRecord load_directory(Connection& db, const std::string& cluster, std::uint64_t known = 0);
// Stores it as the next version. Fails if another has been stored since it was loaded.
// The new version also exceeds `above`.
void store_directory(Connection& db, const std::string& cluster, DirectoryRecord& directory,
                     std::uint64_t above = 0);
// The other databases keep a copy, so that none is mistaken for the first, and so that the first
// can be restored.
void mark_as_added(Connection& db, const std::string& cluster, const DirectoryRecord& directory);
void require_first(const Directory& directory, const std::string& identity,
                   const std::string& location);
// See store/custody.hpp. Empty if there is none.
std::string load_receipt(Connection& db, const std::string& cluster);

// These check a command's arguments, and fail with invalid_argument.
std::uint32_t database_named(const Directory& directory, const std::string& name);
void require_no_password(const std::string& url);

}  // namespace shardbus::store::databases

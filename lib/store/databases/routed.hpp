// The entry points of this folder.
#pragma once

#include "base/model/view_index.hpp"
#include "shardbus/databases.hpp"
#include "store/drivers.hpp"

namespace shardbus::store::databases {

class Routing;

// The first database, and those of its directory. Throws ResultError.
std::shared_ptr<Store> open_routed(const DriverOptions& options, const LogSink& log);
std::unique_ptr<DatabaseAdmin> make_admin(DriverOptions options);
// Throws ResultError unless this first database may use all added ones.
void require_pairings(const StoreOptions& first, const std::string& cluster);
// The directory, corrected by each database that has or had a shard. Throws ResultError.
Directory locate_shards(const StoreOptions& first, const std::string& cluster);
// See detach_store. Throws ResultError.
std::string detach(const DriverOptions& options, const std::map<std::string, std::string>& urls,
                   milliseconds lease_time);
// See DirectoryRecord. It is 0 unless the store is PostgreSQL. Throws ResultError.
std::uint64_t read_older_tool_version(const StoreOptions& first, const std::string& cluster);
// Gives the target of a whole restore the confinements of `saved`, and the tags and pool size of
// its first database. Does nothing unless it is PostgreSQL. Throws ResultError.
void restore_settings(const StoreOptions& target, const std::string& cluster,
                      const Directory& saved);

std::shared_ptr<RememberStore> routed_remember_store(std::shared_ptr<Routing> routing);
// Counts each shard once, in the database that has it.
void summarize_all(std::shared_ptr<Routing> routing, Store::Done<std::vector<TypeSummary>> done);
// These two likewise read each shard once.
void scan_all(std::shared_ptr<Routing> routing, Scan range, Store::Done<ScanPage> done);
void read_index_in_all(std::shared_ptr<Routing> routing, IndexRead read,
                       Store::Done<IndexEntries> done);
// See EpochFloor.
void raise_floor_in_homes(std::shared_ptr<Routing> routing, std::string type,
                          std::uint64_t at_least, Store::Done<std::uint64_t> done);

}  // namespace shardbus::store::databases

// `Session`: one connection to a database, with the calls of Store in blocking form.
#pragma once

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/hash.hpp"
#include "base/model/epoch_floor.hpp"
#include "base/model/family_maps.hpp"
#include "base/model/journal.hpp"
#include "base/model/purge.hpp"
#include "base/model/subscription.hpp"
#include "shardbus/store.hpp"
#include "store/index_tables.hpp"

namespace shardbus::store {

namespace postgresql {
class Connection;
}

// The highest `meta.version` that this release can use; but see sqlite::kIndexesVersion.
inline constexpr std::uint32_t kSchemaVersion = 2;
// A result ends with the entity or row that takes it past this size.
inline constexpr std::size_t kPageBytes = 16U << 20;
inline constexpr std::size_t kScanBytes = 1U << 20;  // likewise, for a scan

// Errors are thrown as ResultError.
class Session {
 public:
  virtual ~Session() = default;

  virtual Store::Timed<Lease> acquire(const Owner& owner, milliseconds duration,
                                      const std::vector<LeaseRequest>& requests) = 0;
  virtual Store::Timed<Outcome> renew(milliseconds duration, const std::vector<Fence>& fences) = 0;
  virtual std::uint64_t raise_epoch_floor(const std::string& name, std::uint64_t at_least) = 0;
  // It is constant in memory, which no tool can copy. With PostgreSQL, RoutedStore answers.
  virtual Custody custody() { return {}; }
  // Only PostgreSQL has moves.
  virtual std::uint64_t lapse(const std::string& /*name*/) { return 0; }
  virtual std::vector<Outcome> commit(const Commit& commit) = 0;
  // Right after `commit`; see JournalReader::commit_with_time.
  virtual std::int64_t commit_time(const Commit& commit, const std::vector<Outcome>& outcomes,
                                   TimeWanted wanted) = 0;
  virtual Outcome repartition(const Partition& next, const std::vector<std::uint32_t>& shards) = 0;
  virtual Partition newest_partition(const std::string& name, const std::string& layout) = 0;
  virtual std::vector<Partition> family_partitions(const std::vector<Family>& families) = 0;
  virtual Outcome replace_partition(const Partition& old, const Partition& next,
                                    const std::vector<std::uint32_t>& shards) = 0;

  virtual std::vector<StoredEntity> load(const std::vector<EntityKey>& keys) = 0;
  virtual std::vector<std::optional<Operation>> find_operations(
      const std::vector<OperationKey>& keys) = 0;
  virtual std::vector<std::string> find_due(const DueQuery& query) = 0;

  virtual std::vector<Event> events(const EntityKey& key, std::uint64_t after_revision,
                                    std::uint32_t limit) = 0;
  virtual std::vector<JournalSlice> journals(const std::vector<JournalRange>& ranges) = 0;
  virtual std::vector<BacklogRow> backlog(const BacklogQuery& query) = 0;
  virtual std::vector<DeadLetter> dead_letters(std::uint64_t after_number, std::uint32_t limit) = 0;
  virtual std::uint64_t remove_dead_letters(std::uint64_t to_number) = 0;
  virtual std::uint64_t remove_listed_dead_letters(const std::vector<std::uint64_t>& numbers) = 0;
  virtual Scrubbed scrub(const Scrub& what) = 0;
  virtual std::vector<TypeSummary> summarize() = 0;
  virtual ScanPage scan(const Scan& range) = 0;
  // Null if the database can have no indexes.
  virtual IndexTables* indexes() { return nullptr; }

  virtual std::vector<RememberedId> remembered(const std::string& type, std::uint32_t shard,
                                               std::uint32_t shard_count) = 0;
  virtual void remember(const std::vector<RememberChange>& changes) = 0;

  // Removes a bounded batch of expired rows. True if more may be left.
  virtual bool prune() = 0;
  // False once the connection is known to be lost. Does not block.
  virtual bool connected() { return true; }
  // Whether the last call found another server behind the connection, and so did not run.
  virtual bool redirected() { return false; }
  // For calls that only PostgreSQL has; null for other databases.
  virtual postgresql::Connection* server() { return nullptr; }
};

// Makes a page of the rows that a scan examines.
class ScanCollector {
 public:
  explicit ScanCollector(const Scan& range) : rows_left_(range.limit) {}

  // False: the page is full.
  bool add(std::string_view id, std::string_view view, bool wanted) {
    if (wanted) page_.entries.push_back({std::string(id), std::string(view)});
    bytes_ += view.size();
    if (--rows_left_ > 0 && bytes_ < kScanBytes) return true;
    page_.next = std::string(id) + '\0';
    return false;
  }
  ScanPage take() { return std::move(page_); }

 private:
  ScanPage page_;
  std::int64_t rows_left_;
  std::size_t bytes_ = 0;
};

[[noreturn]] inline void fail(Errc code, std::string text) {
  throw ResultError(Status(code, std::move(text)));
}

[[noreturn]] inline void refuse_row(std::string text) {
  throw ResultError(Status(Errc::store_unavailable, std::move(text)).with_cause(kCauseRowRefused));
}

// The outcome of a repartition that the family's stored map decides alone.
inline std::optional<Outcome> settled_by(const Partition& stored, const Partition& next) {
  if (stored.version < next.version) return std::nullopt;
  const bool repeated = stored.version == next.version && stored.map == next.map;
  return repeated ? Outcome::committed : Outcome::conflict;
}

// Likewise if the family must still have the map `old`.
inline std::optional<Outcome> settled_by(const Partition& stored, const Partition& old,
                                         const Partition& next) {
  const bool is_old = stored.version == old.version && stored.map == old.map;
  const std::optional<Outcome> outcome = settled_by(stored, next);
  return outcome || is_old ? outcome : Outcome::conflict;
}

// A row keeps the shard under which it was written, so find_due searches whole families.
inline std::set<std::uint32_t> roots_of(const std::vector<std::uint32_t>& shards) {
  std::set<std::uint32_t> roots;
  for (const std::uint32_t shard : shards) roots.insert(root_of(shard));
  return roots;
}

inline std::int64_t retention_of(const Operation& operation, milliseconds usual) {
  return operation.keep_ms > 0 ? std::min<std::int64_t>(operation.keep_ms, usual.count())
                               : usual.count();
}

// For Timeline::database.
inline std::uint64_t database_hash(const std::string& identity) {
  return fnv1a64(identity) >> 11U;
}

inline bool has_changes(const ShardCommit& shard) {
  return shard.release || !shard.writes.empty();
}
inline bool has_changes(const Commit& commit) {
  return std::any_of(commit.shards.begin(), commit.shards.end(),
                     [](const ShardCommit& shard) { return has_changes(shard); });
}

}  // namespace shardbus::store

#include "store/custody.hpp"
#include "store/pooled_store.hpp"
#include "store/sqlite/due_search.hpp"
#include "store/sqlite/file_lock.hpp"
#include "store/sqlite/journal.hpp"
#include "store/sqlite/schema.hpp"
#include "store/sqlite/tables.hpp"

namespace shardbus::store::sqlite {
namespace {

constexpr const char* kSummarySql = R"(
  SELECT name,
    (SELECT count(*) FROM entities e LEFT JOIN states USING (entity) WHERE type = t.type AND (
      typeof(state) <> 'null' OR EXISTS (SELECT 1 FROM events WHERE type = e.type AND id = e.id))),
    (SELECT count(*) FROM events WHERE type = t.type),
    (SELECT count(*) FROM operations WHERE type = t.type),
    (SELECT count(*) FROM outbox WHERE type = t.type),
    (SELECT count(*) FROM reminders WHERE type = t.type AND due_ms < ?3),
    (SELECT count(*) FROM dead_letters WHERE type = t.type),
    (SELECT count(*) FROM remembered WHERE type = t.type),
    (SELECT count(*) FROM leases WHERE type = t.type AND held AND ?2),
    (SELECT max(epoch) FROM leases WHERE type = t.type)
  FROM types t WHERE cluster = CAST(?1 AS TEXT) ORDER BY name)";

constexpr const char* kDeadLettersSql = R"(
  SELECT sequence, created_ms, number, code, time_ms, payload, to_type, to_id, method, headers,
    error, name, id
  FROM dead_letters CROSS JOIN types USING (type)
  WHERE cluster = CAST(? AS TEXT) AND number > ? ORDER BY number LIMIT ?)";

constexpr const char* kScanViewsSql =
    "SELECT id, document, 1 FROM view_rows WHERE type = ? AND id >= ? ORDER BY id";
constexpr const char* kScanIdsSql = R"(
  SELECT id, NULL, typeof(state) <> 'null' OR EXISTS (SELECT 1 FROM events
    WHERE type = e.type AND id = e.id AND revision > coalesce(state_revision, 0))
  FROM entities e LEFT JOIN states USING (entity) WHERE type = ? AND id >= ? ORDER BY id)";

// Beside max(), SQLite takes the other columns from the row that has the maximum.
constexpr const char* kNewestMapsSql = R"(
  SELECT name, p.layout, root, max(version), map FROM types JOIN partitions p USING (type)
  WHERE cluster = CAST(? AS TEXT) GROUP BY name, p.layout ORDER BY name, p.layout)";

// The one session on a file. Each of its connections belongs to one lane, and so to one thread.
class FileSession final : public Session {
 public:
  static std::vector<Lane> lanes() {
    return {{1},
            {1, {CallKind::renew, CallKind::check}},
            {1,
             {CallKind::load, CallKind::find_operations, CallKind::find_due,
              CallKind::load_remembered}},
            {1, {CallKind::inspect, CallKind::scan}}};
  }

  explicit FileSession(DriverOptions options) : options_(std::move(options)) {
    if (is_restoring(inspector_, options_)) refuse_unfinished_restore(options_.location);
    Rows rows = inspector_.query(
        "SELECT name FROM types t WHERE cluster = CAST(? AS TEXT) AND EXISTS (SELECT 1 FROM "
        "entities WHERE type = t.type)",
        {options_.cluster});
    while (rows.next()) types_.push_back(rows.bytes(0));
    if (schema_ == 1) return;
    Rows maps = inspector_.query(kNewestMapsSql, {options_.cluster});
    while (maps.next()) partitions_.push_back(read_partition(maps));
  }

  [[nodiscard]] Description describe() const {
    return {"sqlite", options_.location, identity_, schema_, false, types_, partitions_};
  }

  void interrupt() {
    for (Connection* connection : {&writer_, &checker_, &reader_, &inspector_})
      connection->interrupt();
  }

  // The file lock excludes other nodes, so a lease needs no expiry.
  Store::Timed<Lease> acquire(const Owner& owner, milliseconds /*duration*/,
                              const std::vector<LeaseRequest>& requests) override {
    Tables tables = writing();
    Store::Timed<Lease> leases{{}, unix_now_ms()};
    for (const auto& request : requests) leases.results.push_back(tables.acquire(owner, request));
    tables.commit();
    return leases;
  }

  Store::Timed<Outcome> renew(milliseconds /*duration*/,
                              const std::vector<Fence>& fences) override {
    Tables tables = reading(checker_);
    Store::Timed<Outcome> outcomes{{}, unix_now_ms()};
    for (const Fence& fence : fences) outcomes.results.push_back(tables.check(fence));
    return outcomes;
  }

  std::uint64_t raise_epoch_floor(const std::string& name, std::uint64_t at_least) override {
    Tables tables = writing();
    const auto highest = static_cast<std::uint64_t>(
        writer_.number("SELECT max(epoch) FROM leases WHERE type = ?", {tables.type(name).number}));
    sqlite::raise_epoch_floor(writer_, std::max(highest, at_least));
    tables.commit();
    return std::max(highest, at_least);
  }

  Custody custody() override {
    Tables tables = reading(reader_);
    return custody_of(tables.type(kReceiptType).layout, {identity_, options_.cluster});
  }

  std::vector<Outcome> commit(const Commit& commit) override {
    std::vector<Outcome> outcomes;
    if (has_changes(commit)) {
      Tables tables = writing();
      outcomes = tables.apply(commit);
      tables.commit();
    } else {
      Tables tables = reading(checker_);
      for (const ShardCommit& shard : commit.shards) outcomes.push_back(tables.check(shard.fence));
    }
    return outcomes;
  }

  std::int64_t commit_time(const Commit& commit, const std::vector<Outcome>& /*all*/,
                           TimeWanted /*wanted*/) override {
    return writer_.number(
        "SELECT time_ms FROM writers WHERE cluster = ? AND writer = ? AND number = ?",
        {options_.cluster, commit.writer, commit.number});
  }

  Outcome repartition(const Partition& next, const std::vector<std::uint32_t>& shards) override {
    Tables tables = writing();
    const Outcome outcome = tables.repartition(next, shards);
    tables.commit();
    return outcome;
  }

  Outcome replace_partition(const Partition& old, const Partition& next,
                            const std::vector<std::uint32_t>& shards) override {
    Tables tables = writing();
    const Partition stored = tables.partition(next.type, next.layout, next.root, 0);
    if (const auto settled = settled_by(stored, old, next)) return *settled;
    const Outcome outcome = tables.repartition(next, shards);
    tables.commit();
    return outcome;
  }

  Partition newest_partition(const std::string& name, const std::string& layout) override {
    Tables tables = reading(reader_);
    Rows row = reader_.query(
        "SELECT root, version, map FROM partitions WHERE (type, layout) = (?, ?) "
        "ORDER BY version DESC LIMIT 1",
        {tables.type(name).number, layout});
    return row.next() ? Partition{name, layout, row.u32(0), row.u64(1), row.bytes(2)} : Partition{};
  }

  std::vector<Partition> family_partitions(const std::vector<Family>& families) override {
    Tables tables = reading(reader_);
    std::vector<Partition> maps;
    maps.reserve(families.size());
    for (const Family& one : families)
      maps.push_back(tables.partition(one.type, one.layout, one.root, 0));
    return maps;
  }

  std::vector<StoredEntity> load(const std::vector<EntityKey>& keys) override {
    Tables tables = reading(reader_);
    std::vector<StoredEntity> entities;
    std::size_t bytes = 0;
    for (const EntityKey& key : keys) {
      entities.push_back(tables.load(key, schema_ >= kViewsVersion, bytes));
      if (bytes >= kPageBytes) break;
    }
    return entities;
  }

  std::vector<std::optional<Operation>> find_operations(
      const std::vector<OperationKey>& keys) override {
    Tables tables = reading(reader_);
    std::vector<std::optional<Operation>> operations;
    for (const OperationKey& key : keys) {
      Rows row = reader_.query(
          "SELECT operation, fingerprint, code, reply FROM operations "
          "WHERE type = ? AND id = ? AND operation = ?",
          {tables.type(key.entity.type).number, key.entity.id, key.id});
      operations.emplace_back();
      if (row.next()) operations.back() = read_operation(row);
    }
    return operations;
  }

  std::vector<std::string> find_due(const DueQuery& query) override {
    Tables tables = reading(reader_);
    return DueSearch(reader_, tables.type(query.type), query).page();
  }

  std::vector<Event> events(const EntityKey& key, std::uint64_t after_revision,
                            std::uint32_t limit) override {
    Tables tables = reading(inspector_);
    Rows rows = inspector_.query(
        "SELECT revision, version, checksum, epoch, time_ms, data FROM events "
        "WHERE type = ? AND id = ? AND revision > ? ORDER BY revision LIMIT ?",
        {tables.type(key.type).number, key.id, sql_bound(after_revision), limit});
    std::vector<Event> page;
    for (std::size_t bytes = 0; bytes < kPageBytes && rows.next();) {
      bytes += page.emplace_back(read_event(rows)).data.size();
    }
    return page;
  }

  std::vector<JournalSlice> journals(const std::vector<JournalRange>& ranges) override {
    Tables tables = reading(reader_);
    std::vector<JournalSlice> slices;
    slices.reserve(ranges.size());
    for (const JournalRange& range : ranges)
      slices.push_back(read_journal_slice(reader_, tables.type(range.entity.type).number, range));
    return slices;
  }

  std::vector<BacklogRow> backlog(const BacklogQuery& query) override {
    Tables tables = reading(reader_);
    return read_backlog_page(reader_, tables.type(query.type).number, query);
  }

  std::vector<DeadLetter> dead_letters(std::uint64_t after_number, std::uint32_t limit) override {
    Rows rows =
        inspector_.query(kDeadLettersSql, {options_.cluster, sql_bound(after_number), limit});
    std::vector<DeadLetter> page;
    for (std::size_t bytes = 0; bytes < kPageBytes && rows.next();) {
      bytes += page.emplace_back(read_dead_letter(rows)).message.payload.size();
    }
    return page;
  }

  std::uint64_t remove_dead_letters(std::uint64_t to_number) override {
    Tables tables = writing();
    const std::int64_t removed = writer_.run(
        "DELETE FROM dead_letters WHERE number <= ? "
        "AND type IN (SELECT type FROM types WHERE cluster = CAST(? AS TEXT))",
        {sql_bound(to_number), options_.cluster});
    tables.commit();
    return static_cast<std::uint64_t>(removed);
  }

  std::uint64_t remove_listed_dead_letters(const std::vector<std::uint64_t>& numbers) override {
    Tables tables = writing();
    std::int64_t removed = 0;
    for (const std::uint64_t number : numbers) {
      removed += writer_.run(
          "DELETE FROM dead_letters WHERE number = ? "
          "AND type IN (SELECT type FROM types WHERE cluster = CAST(? AS TEXT))",
          {sql_bound(number), options_.cluster});
    }
    tables.commit();
    return static_cast<std::uint64_t>(removed);
  }

  Scrubbed scrub(const Scrub& what) override {
    const EntityKey& key = what.entity;
    const std::string purged = kReplyPurged;
    Tables tables = writing();
    const std::int64_t replies = writer_.run(
        "UPDATE operations SET code = ?4, reply = ?5 WHERE id = ?3 AND reply <> ?5 AND type = "
        "(SELECT type FROM types WHERE cluster = CAST(?1 AS TEXT) AND name = CAST(?2 AS TEXT))",
        {options_.cluster, key.type, key.id, Errc::reply_evicted, purged});
    const std::int64_t letters = writer_.run(
        "DELETE FROM dead_letters WHERE ?3 IN (id, to_id) AND type IN ("
        "SELECT type FROM types WHERE cluster = CAST(?1 AS TEXT) "
        "AND ((to_type, to_id) = (?2, ?3) OR (name, id) = (CAST(?2 AS TEXT), ?3)))",
        {options_.cluster, key.type, key.id});
    tables.commit();
    return {static_cast<std::uint64_t>(replies), static_cast<std::uint64_t>(letters)};
  }

  std::vector<TypeSummary> summarize() override {
    Rows rows =
        inspector_.query(kSummarySql, {options_.cluster, lock_.has_writer(), kPositionRowsFrom});
    std::vector<TypeSummary> types;
    while (rows.next()) types.push_back(read_summary(rows));
    return types;
  }

  ScanPage scan(const Scan& range) override {
    if (range.views && schema_ < kViewsVersion) return {};
    Tables tables = reading(inspector_);
    return read_scan(range, inspector_.query(range.views ? kScanViewsSql : kScanIdsSql,
                                             {tables.type(range.type).number, range.from}));
  }

  IndexTables* indexes() override { return schema_ < kIndexesVersion ? nullptr : &indexes_; }

  std::vector<RememberedId> remembered(const std::string& type, std::uint32_t shard,
                                       std::uint32_t shard_count) override {
    Tables tables = reading(reader_);
    const std::int64_t of = tables.type(type).number;
    std::vector<RememberedId> ids;
    for (std::int64_t at = shard; true;) {
      Rows rows =
          reader_.query("SELECT shard, id FROM remembered WHERE type = ? AND shard = ?", {of, at});
      while (rows.next()) ids.push_back({rows.u32(0), rows.bytes(1)});
      // Shard numbers may have gaps of billions.
      const std::int64_t next = reader_.number(
          "SELECT min(shard) FROM remembered WHERE type = ? AND shard > ?", {of, at});
      if (next == 0) return ids;
      at += (next - at + shard_count - 1) / shard_count * shard_count;
    }
  }

  void remember(const std::vector<RememberChange>& changes) override {
    Tables tables = writing();
    for (const RememberChange& change : changes) {
      writer_.run(change.remembered
                      ? "INSERT OR IGNORE INTO remembered VALUES (?, ?, ?)"
                      : "DELETE FROM remembered WHERE type = ? AND shard = ? AND id = ?",
                  {tables.ensure_type(change.type).number, change.shard, change.id});
    }
    tables.commit();
  }

  bool prune() override {
    const std::int64_t now = unix_now_ms();
    Tables tables = writing();
    writer_.run("DELETE FROM writers WHERE time_ms < ?", {now - kWriterRetention.count()});
    const std::int64_t removed = writer_.run(
        "DELETE FROM operations WHERE rowid IN "
        "(SELECT rowid FROM operations WHERE expires_ms < ? LIMIT ?)",
        {now, kPruneRows});
    tables.commit();
    return removed == kPruneRows;
  }

 private:
  Tables writing() { return {writer_, options_, Transaction::Mode::write}; }
  Tables reading(Connection& connection) { return {connection, options_, Transaction::Mode::read}; }

  DriverOptions options_;
  FileLock lock_{options_};
  Connection writer_{options_};  // closes last, and checkpoints
  std::string identity_ = prepare_file(writer_, options_);
  std::uint32_t schema_ = schema_version(writer_);
  Connection checker_{options_};
  Connection reader_{options_};
  Connection inspector_{options_};
  FileIndexes indexes_{writer_, inspector_, options_.cluster};
  std::vector<std::string> types_;
  std::vector<Partition> partitions_;
};

class FileSource final : public SessionSource {
 public:
  explicit FileSource(DriverOptions options)
      : session_(std::make_shared<FileSession>(std::move(options))) {}

  std::shared_ptr<Session> connect() override { return session_; }
  void interrupt() override { session_->interrupt(); }
  [[nodiscard]] Description describe() const override { return session_->describe(); }

 private:
  std::shared_ptr<FileSession> session_;
};

}  // namespace
}  // namespace shardbus::store::sqlite

namespace shardbus::store {

std::shared_ptr<Store> open_sqlite(DriverOptions options, LogSink log) {
  const PoolOptions pool{sqlite::FileSession::lanes(), options.timeout, options.read_only,
                         std::move(log)};
  return open_pooled(std::make_unique<sqlite::FileSource>(std::move(options)), pool);
}

}  // namespace shardbus::store

#include "store/postgresql/server_session.hpp"

#include "store/postgresql/commit_one.hpp"
#include "store/postgresql/commit_request.hpp"
#include "store/postgresql/epoch_floor.hpp"
#include "store/postgresql/journal.hpp"
#include "store/postgresql/map_replacement.hpp"
#include "store/postgresql/older_moves.hpp"
#include "store/postgresql/schema.hpp"
#include "store/postgresql/scrub.hpp"
#include "wire/big_endian.hpp"

namespace shardbus::store::postgresql {
namespace {

// The positions of subscriptions do not count as reminders.
constexpr const char* kSummarySql = R"(
  SELECT name, entities, events, operations, outbox, reminders - (
      SELECT count(*) FROM shardbus.reminders WHERE due_ms >= $2::bigint
        AND type + 0 = (SELECT type FROM shardbus.types WHERE (cluster, name) = ($1, s.name))),
    dead_letters, remembered, leases, highest_epoch
  FROM shardbus.summarize($1) s)";

// An erased entity may still have events that wait for a subscriber.
constexpr const char* kScanIdsSql = R"(
  SELECT o_id, '', o_stored AND (
    SELECT state IS NOT NULL OR state_revision = 0 OR state_revision < (
      SELECT max(revision) FROM shardbus.events WHERE (type, id) = ($1, o_id))
    FROM shardbus.entities WHERE (type, id) = ($1, o_id))
  FROM shardbus.scan_ids($1, $2, $3))";

constexpr const char* kDeadLettersSql = R"(
  SELECT sequence, created_ms, number, code, time_ms, payload, to_type, to_id, method, headers,
    error, (SELECT name FROM shardbus.types WHERE type = page.type), id
FROM (SELECT *, sum(length(payload)) OVER (ORDER BY number) - length(payload) AS before
        FROM shardbus.dead_letters d
      WHERE (SELECT cluster = $1 FROM shardbus.types WHERE type = d.type) AND number > $2
      ORDER BY number LIMIT least($3::bigint, 10000)) page
  WHERE before < $4 ORDER BY number)";

constexpr const char* kRemoveListedLettersSql = R"(DELETE FROM shardbus.dead_letters d
  WHERE number = ANY (string_to_array(convert_from($2, 'UTF8'), ',')::bigint[])
    AND (SELECT cluster = $1 FROM shardbus.types WHERE type = d.type)
  RETURNING number)";

class ServerSession final : public Session {
 public:
  ServerSession(Hosts::Found server, RowTypes row_types, const DriverOptions& options,
                std::string identity, History& history)
      : db_(std::move(server.connection)),
        run_(server.facts.run),
        timeline_(server.facts.timeline),
        history_(history),
        row_types_(std::move(row_types)),
        options_(options),
        identity_(std::move(identity)) {}

  bool connected() override {
    return (options_.read_only || history_.is_current(run_)) && db_->connected();
  }
  bool redirected() override {
    return db_->error_state() == "SB003" || db_->error_state() == "42501";
  }
  Connection* server() override { return db_.get(); }
  // The schema's owner may migrate it while this connection is open.
  IndexTables* indexes() override {
    if (!has_indexes(row_types_)) row_types_ = read_row_types(*db_);
    return has_indexes(row_types_) ? &indexes_ : nullptr;
  }

  Store::Timed<Lease> acquire(const Owner& owner, milliseconds duration,
                              const std::vector<LeaseRequest>& requests) override {
    verify_database(*db_, options_, identity_);
    if (options_.before_grant) options_.before_grant(*db_, run_);
    RowArray rows(row_types_, "mapped_request");
    for (const LeaseRequest& one : requests) {
      rows.add({ensure_type(one.type), one.shard, one.displace, one.pinned, one.layout,
                sql_bound(one.map_version)});
    }
    const Rows result =
        db_->call("CALL shardbus.acquire_mapped($1, $2, $3, $4, $5, $6, NULL, NULL)",
                  {owner.key, owner.name, owner.incarnation, duration.count(), rows.value()});
    const std::string_view epochs = result.view(1);
    if (epochs.size() != requests.size() * 8) {
      fail(Errc::store_corrupt, "shardbus.acquire gave a malformed result; restore the schema");
    }
    Store::Timed<Lease> leases{{}, result.i64(0)};
    RowArray refused(row_types_, "fence");
    for (std::size_t i = 0; i < requests.size(); ++i) {
      const std::uint64_t epoch = wire::load_big_endian(&epochs[i * 8], 8);
      leases.results.push_back({epoch != 0, epoch, owner, requests[i].layout, {}, timeline_});
      if (epoch == 0) refused.add({i, type(requests[i].type), requests[i].shard});
    }
    if (refused.empty()) return leases;
    try {
      find_holders(refused, leases.results);
      find_newer_maps(rows, requests, leases.results);
    } catch (const ResultError& error) {
      fail(Errc::unknown_outcome, error.status().text());  // The other leases were granted.
    }
    return leases;
  }

  // Like every write, it locks `leases` first, so that a cut-over does not miss it.
  std::uint64_t raise_epoch_floor(const std::string& name, std::uint64_t at_least) override {
    Rows highest = db_->query(
        "SELECT greatest(max(epoch), $2::bigint) FROM shardbus.leases WHERE type = $1::bigint",
        {type(name), sql_bound(at_least)});
    highest.next();
    const std::string sql =
        "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; CALL shardbus.begin_write(" +
        db_->run_check() + " + " + std::to_string(options_.timeout.count() * 3 / 4) +
        "); LOCK TABLE shardbus.leases IN ROW SHARE MODE; " + raise_epoch_floor_sql(highest.u64(0));
    db_->script(sql.c_str());
    return highest.u64(0);
  }

  std::uint64_t lapse(const std::string& name) override {
    const OlderMoves moves = read_older_moves(*db_, type(name), !options_.identity.empty());
    return moves.has_traces() ? kUndatedLapse : moves.lapse;
  }

  Outcome repartition(const Partition& next, const std::vector<std::uint32_t>& shards) override {
    verify_database(*db_, options_, identity_);
    RowArray rows(row_types_, "shard");
    for (const std::uint32_t shard : shards) rows.add({shard});
    const Rows result = db_->call(
        "CALL shardbus.repartition($1, $2, $3, $4, $5, $6, $7, NULL)",
        {ensure_type(next.type), next.layout, next.root, next.version, next.map, rows.value()});
    return static_cast<Outcome>(result.i64(0));
  }

  Outcome replace_partition(const Partition& old, const Partition& next,
                            const std::vector<std::uint32_t>& shards) override {
    verify_database(*db_, options_, identity_);
    replace_map(*db_, ensure_type(next.type), old, next, shards, options_.timeout * 3 / 4);
    try {
      const Partition stored = family_partitions({{next.type, next.layout, next.root}}).front();
      return settled_by(stored, old, next).value_or(Outcome::stale);
    } catch (const ResultError& error) {
      fail(Errc::unknown_outcome, error.status().text());
    }
  }

  Partition newest_partition(const std::string& name, const std::string& layout) override {
    Rows row = db_->query(
        "SELECT root, version, map FROM shardbus.partitions WHERE type = $1::bigint AND layout = "
        "$2 "
        "ORDER BY version DESC LIMIT 1",
        {type(name), layout});
    return row.next() ? Partition{name, layout, row.u32(0), row.u64(1), row.bytes(2)} : Partition{};
  }

  std::vector<Partition> family_partitions(const std::vector<Family>& families) override {
    RowArray asked(row_types_, "mapped_request");
    for (const Family& one : families) asked.add({type(one.type), one.root, 0, 0, one.layout, 0});
    std::vector<Partition> maps(families.size());
    Rows rows = db_->query("SELECT * FROM shardbus.newer_maps($1)", {asked.value()});
    while (rows.next()) {
      const Family& one = families.at(rows.u64(2) - 1);
      maps[rows.u64(2) - 1] = {one.type, one.layout, one.root, rows.u64(0), rows.bytes(1)};
    }
    return maps;
  }

  // When a set of leases changes, the server locks and rewrites all of them (renewals.sql). So a
  // large set is renewed in groups of types, of which a move changes only one.
  Store::Timed<Outcome> renew(milliseconds duration, const std::vector<Fence>& fences) override {
    constexpr std::size_t kUngroupedMax = 4096;
    constexpr std::int64_t kTypesPerGroup = 8;
    if (fences.size() <= kUngroupedMax) return renew_together(duration, fences);
    std::map<std::int64_t, std::vector<std::size_t>> groups;
    for (std::size_t i = 0; i < fences.size(); ++i)
      groups[type(fences[i].type) / kTypesPerGroup].push_back(i);
    Store::Timed<Outcome> all{std::vector<Outcome>(fences.size())};
    for (const auto& [number, places] : groups) {
      std::vector<Fence> group;
      group.reserve(places.size());
      for (const std::size_t place : places) group.push_back(fences[place]);
      const Store::Timed<Outcome> renewed = renew_together(duration, group);
      for (std::size_t i = 0; i < places.size(); ++i) all.results[places[i]] = renewed.results[i];
      all.now_ms = renewed.now_ms;
    }
    return all;
  }

  Store::Timed<Outcome> renew_together(milliseconds duration, const std::vector<Fence>& fences) {
    RowArray rows(row_types_, "fence");
    std::size_t part = 0;
    for (const Fence& one : fences) rows.add({part++, type(one.type), one.shard, epoch_of(one)});
    const std::uint64_t number = history_.next_renewal();
    const Rows result =
        db_->call("CALL shardbus.renew($1, $2, $3, $4, $5, $6, $7, NULL, NULL)",
                  {duration.count(), rows.value(), fences.empty() ? 0 : fences[0].owner,
                   options_.cluster, history_.renewer(), number});
    acknowledge(history_.renewer(), number);
    return {read_outcomes(result.view(1), fences.size()), result.i64(0)};
  }

  std::vector<Outcome> commit(const Commit& commit) override {
    std::vector<Outcome> outcomes;
    try {
      outcomes = send(commit, commit.fenced_revisions);
    } catch (const ResultError& error) {
      std::size_t writes = 0;
      for (const ShardCommit& shard : commit.shards) writes += shard.writes.size();
      if (error.status().cause() != kCauseRowRefused || writes != 1) throw;
      require_writable();
      outcomes = send(commit, commit.fenced_revisions);  // the server may only just have recovered
    }
    if (has_changes(commit) && std::ranges::count(outcomes, Outcome::committed) > 0)
      acknowledge(commit.writer, commit.number);
    return outcomes;
  }

  std::int64_t commit_time(const Commit& commit, const std::vector<Outcome>& outcomes,
                           TimeWanted wanted) override {
    return read_commit_time(*db_, options_.cluster, commit, outcomes, wanted,
                            [this](const std::string& name) { return type(name); });
  }

  std::vector<StoredEntity> load(const std::vector<EntityKey>& keys) override {
    RowArray wanted(row_types_, "named");
    std::size_t part = 0;
    for (const EntityKey& key : keys) wanted.add({part++, type(key.type), key.id});
    Rows rows = db_->query("SELECT * FROM shardbus.load($1, $2, $3)",
                           {wanted.value(), kLoadedOperationsMax, kPageBytes});
    std::vector<StoredEntity> entities;
    while (rows.next()) {
      if (rows.u64(11) == entities.size()) entities.emplace_back();
      add_entity_part(entities.at(rows.u64(11)), rows);
    }
    for (StoredEntity& entity : entities) finish_entity(entity);
    return entities;
  }

  std::vector<std::optional<Operation>> find_operations(
      const std::vector<OperationKey>& keys) override {
    RowArray wanted(row_types_, "named");
    std::size_t part = 0;
    for (const auto& key : keys) wanted.add({part++, type(key.entity.type), key.entity.id, key.id});
    Rows rows = db_->query("SELECT * FROM shardbus.find_operations($1)", {wanted.value()});
    std::vector<std::optional<Operation>> operations(keys.size());
    while (rows.next()) operations.at(rows.u64(4)) = read_operation(rows);
    return operations;
  }

  std::vector<std::string> find_due(const DueQuery& query) override {
    RowArray shards(row_types_, "shard");
    for (const std::uint32_t shard : query.shards) shards.add({shard});
    Rows rows = db_->query(
        "SELECT * FROM shardbus.find_due($1, $2, $3, $4, $5)",
        {type(query.type), shards.value(), query.until_ms, first_id(query), query.limit});
    std::vector<std::string> ids;
    while (rows.next()) ids.push_back(rows.bytes(0));
    return ids;
  }

  std::vector<Event> events(const EntityKey& key, std::uint64_t after_revision,
                            std::uint32_t limit) override {
    Rows rows = db_->query(
        "SELECT revision, version, checksum, epoch, time_ms, data "
        "FROM shardbus.list_events($1, $2, $3, $4, $5)",
        {type(key.type), key.id, sql_bound(after_revision), limit, kPageBytes});
    std::vector<Event> page;
    while (rows.next()) page.push_back(read_event(rows));
    return page;
  }

  std::vector<DeadLetter> dead_letters(std::uint64_t after_number, std::uint32_t limit) override {
    Rows rows =
        db_->query(kDeadLettersSql, {options_.cluster, sql_bound(after_number), limit, kPageBytes});
    std::vector<DeadLetter> page;
    while (rows.next()) page.push_back(read_dead_letter(rows));
    return page;
  }

  std::uint64_t remove_dead_letters(std::uint64_t to_number) override {
    const Rows removed = db_->call("CALL shardbus.remove_dead_letters($1, $2, $3, NULL)",
                                   {options_.cluster, sql_bound(to_number)});
    return removed.u64(0);
  }

  std::uint64_t remove_listed_dead_letters(const std::vector<std::uint64_t>& numbers) override {
    std::string list;
    for (const std::uint64_t number : numbers)
      list +=
          (list.empty() ? "" : ",") + std::to_string(std::min<std::uint64_t>(number, INT64_MAX));
    Rows rows = db_->query(kRemoveListedLettersSql, {options_.cluster, list});
    std::uint64_t removed = 0;
    while (rows.next()) ++removed;
    return removed;
  }

  std::vector<JournalSlice> journals(const std::vector<JournalRange>& ranges) override {
    return read_journal_slices(*db_, row_types_, ranges,
                               [this](const std::string& name) { return type(name); });
  }

  std::vector<BacklogRow> backlog(const BacklogQuery& query) override {
    return read_backlog_page(*db_, type(query.type), query);
  }

  Scrubbed scrub(const Scrub& what) override {
    return scrub_entity(*db_, options_.cluster, type(what.entity.type), what);
  }

  std::vector<TypeSummary> summarize() override {
    Rows rows = db_->query(kSummarySql, {options_.cluster, kPositionRowsFrom});
    std::vector<TypeSummary> types;
    while (rows.next()) types.push_back(read_summary(rows));
    return types;
  }

  ScanPage scan(const Scan& range) override {
    const std::int64_t of = type(range.type);
    if (range.views) {
      return read_scan(range, db_->query("SELECT *, true FROM shardbus.scan_views($1, $2, $3, $4)",
                                         {of, range.from, range.limit, kScanBytes}));
    }
    return read_scan(range, db_->query_with_new_plan(kScanIdsSql, {of, range.from, range.limit}));
  }

  std::vector<RememberedId> remembered(const std::string& name, std::uint32_t shard,
                                       std::uint32_t shard_count) override {
    Rows rows = db_->query("SELECT * FROM shardbus.list_remembered($1, $2, $3)",
                           {type(name), shard, shard_count});
    std::vector<RememberedId> ids;
    while (rows.next()) ids.push_back({rows.u32(0), rows.bytes(1)});
    return ids;
  }

  void remember(const std::vector<RememberChange>& changes) override {
    RowArray rows(row_types_, "remember_change");
    for (const RememberChange& change : changes) {
      rows.add({ensure_type(change.type), change.shard, change.id, change.remembered});
    }
    db_->call("CALL shardbus.remember($1, $2)", {rows.value()});
  }

  bool prune() override {
    // The schema can change under an open connection too.
    verify_database(*db_, options_, identity_);
    const Rows removed =
        db_->call("CALL shardbus.prune($1, $2, $3, NULL)", {kPruneRows, kWriterRetention.count()});
    return removed.i64(0) == kPruneRows;
  }

 private:
  // No lease has the epoch -1. The server still answers a repeat that has survived the failover.
  [[nodiscard]] std::int64_t epoch_of(const Fence& fence) const {
    return fence.timeline == 0 || fence.timeline == timeline_
               ? static_cast<std::int64_t>(fence.epoch)
               : -1;
  }

  std::vector<Outcome> send(const Commit& commit, bool fenced_revisions) {
    if (commit.shards.size() == 1 && epoch_of(commit.shards[0].fence) > 0 &&
        try_commit_one(*db_, row_types_, options_, type(commit.shards[0].fence.type), commit)) {
      return {Outcome::committed};
    }
    CommitRequest request(row_types_, options_, fenced_revisions,
                          has_log_ && !commit.older_readers && OperationLogRow::pays_for(commit));
    for (const ShardCommit& shard : commit.shards)
      request.add(type(shard.fence.type), epoch_of(shard.fence), shard);
    try {
      return request.send(*db_, commit);
    } catch (const ResultError&) {
      if (!fenced_revisions || db_->error_state() != "23505") throw;
    }
    return send(commit, false);  // An event exists already. This finds its shard.
  }

  // A server that refuses all writes, as before a wraparound, may use the SQLSTATE of a bad row.
  void require_writable() {
    try {
      renew({}, {});
    } catch (const ResultError& error) {
      fail(Errc::store_unavailable, error.status().text());
    }
  }

  void acknowledge(std::uint64_t writer, std::uint64_t number) {
    if (history_.acknowledge(run_, writer, number, unix_now_ms())) return;
    fail(Errc::unknown_outcome, options_.location + ": the server was replaced during the call");
  }

  // The type's number, or 0 if it is not stored.
  std::int64_t type(const std::string& name) {
    if (const auto known = types_.find(name); known != types_.end()) return known->second;
    Rows row = db_->query("SELECT type FROM shardbus.types WHERE cluster = $1 AND name = $2",
                          {options_.cluster, name});
    if (!row.next()) return 0;
    return types_[name] = row.i64(0);
  }

  std::int64_t ensure_type(const std::string& name) {
    if (const std::int64_t number = type(name)) return number;
    db_->call("CALL shardbus.add_type($1, $2, $3)", {options_.cluster, name});
    return type(name);
  }

  void find_holders(const RowArray& refused, std::vector<Lease>& leases) {
    Rows rows = db_->query("SELECT * FROM shardbus.holders($1)", {refused.value()});
    while (rows.next()) leases.at(rows.u64(5)) = read_lease(rows);
  }

  void find_newer_maps(const RowArray& sent, const std::vector<LeaseRequest>& requests,
                       std::vector<Lease>& leases) {
    Rows rows = db_->query("SELECT * FROM shardbus.newer_maps($1)", {sent.value()});
    while (rows.next()) {
      const LeaseRequest& request = requests.at(rows.u64(2) - 1);
      Lease& lease = leases.at(rows.u64(2) - 1);
      if (lease.granted) continue;  // That map came after the grant.
      lease.partition = {request.type, request.layout, root_of(request.shard), rows.u64(0),
                         rows.bytes(1)};
    }
  }

  std::unique_ptr<Connection> db_;
  std::uint64_t run_, timeline_;
  History& history_;
  RowTypes row_types_;
  const DriverOptions& options_;
  std::string identity_;
  ServerIndexes indexes_{*db_, row_types_, options_.cluster,
                         [this](const std::string& name) { return type(name); }};
  bool has_log_ = schema_version(*db_) >= kOperationLogVersion;
  std::map<std::string, std::int64_t> types_;
};

}  // namespace

std::shared_ptr<Session> make_session(Hosts::Found server, RowTypes row_types,
                                      const DriverOptions& options, const std::string& identity,
                                      History& history) {
  return std::make_shared<ServerSession>(std::move(server), std::move(row_types), options, identity,
                                         history);
}

}  // namespace shardbus::store::postgresql

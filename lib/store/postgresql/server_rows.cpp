// RowDatabase on a PostgreSQL server.
#include "store/postgresql/epoch_floor.hpp"
#include "store/postgresql/hosts.hpp"
#include "store/postgresql/older_moves.hpp"
#include "store/postgresql/row_copy.hpp"
#include "store/postgresql/schema.hpp"

namespace shardbus::store::postgresql {
namespace {

// A scan or a commit of a whole database may be silent for much longer than a node's call.
constexpr milliseconds kBulkGrace = std::chrono::minutes(1);

// Rows then come straight from an index, and no server default ends a long transaction. A policy
// that would hide rows is an error instead.
constexpr const char* kBulkSettingsSql = R"(
  SET LOCAL statement_timeout = 0; SET LOCAL idle_in_transaction_session_timeout = 0;
  SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL enable_sort = off;
  SET LOCAL max_parallel_workers_per_gather = 0; SET LOCAL jit = off;
  SET LOCAL row_security = off;)";

// Every commit writes to `writers` first. Rolling back to the savepoint frees it, and keeps the
// snapshot.
constexpr const char* kPauseSql = R"(
  SAVEPOINT paused; SET LOCAL lock_timeout = 250;
  SET LOCAL idle_in_transaction_session_timeout = 1000; LOCK shardbus.writers IN SHARE MODE)";

constexpr const char* kOfIdsSql =
    " AND id = ANY (ARRAY(SELECT id FROM unnest($2::shardbus.named[])))";

// An append may have left the row behind its events; see version_3/commit.sql.
constexpr const char* kCurrentEntitiesSql = R"((
SELECT type, id, coalesce(appended.revision, e.revision) AS revision,
       coalesce(appended.epoch, e.epoch) AS epoch, state_revision, version, checksum, state
FROM shardbus.entities e LEFT JOIN LATERAL (
  SELECT revision, epoch FROM shardbus.events
  WHERE (type, id) = (e.type, e.id) AND revision > e.revision
  ORDER BY revision DESC LIMIT 1) appended ON true) entities)";

constexpr const char* kAllOperationsSql = R"((
(SELECT * FROM shardbus.operations WHERE type = $1::bigint ORDER BY id, operation) UNION ALL
(SELECT DISTINCT ON (id, operation) * FROM shardbus.unsettled_operations(9223372036854775807) o
 WHERE type = $1::bigint AND (SELECT true FROM shardbus.operations
                              WHERE (type, id, operation) = (o.type, o.id, o.operation)) IS NULL
 ORDER BY id, operation)) operations)";

std::string source_of(Table table, std::uint32_t schema) {
  if (table == Table::operations && schema >= kOperationLogVersion) return kAllOperationsSql;
  return table == Table::entities ? kCurrentEntitiesSql : "shardbus." + shape_of(table).table;
}

// After the plain columns come the value's size, and an offset with its piece.
std::string select_pieces_sql(const Selection& selection, std::uint32_t schema, bool of_ids) {
  const RowShape& shape = shape_of(selection.table);
  const std::string columns = plain_columns(selection.table);
  const std::string table = source_of(selection.table, schema);
  const std::string from = " FROM " + table + " WHERE type = $1::bigint" +
                           (of_ids ? kOfIdsSql : "") + " ORDER BY " + shape.key;
  if (shape.value.empty()) return "SELECT " + columns + ", NULL::int" + from;
  if (!selection.values) return "SELECT " + columns + ", length(" + shape.value + ")" + from;
  const std::string piece = std::to_string(kPieceBytes);
  // Appending nothing decompresses a value once, instead of once for each piece.
  const std::string whole = "SELECT " + columns + ", " + shape.value +
                            " || ''::bytea AS whole FROM (SELECT *" + from +
                            " OFFSET 0) stored OFFSET 0";
  return "SELECT " + columns + ", length(whole), start, substr(whole, start + 1, " + piece +
         ") FROM (SELECT *, generate_series(0, greatest(length(whole) - 1, 0), " + piece +
         ") AS start FROM (" + whole + ") plain) pieces";
}

class ServerRows final : public RowDatabase, public OlderMoveReader {
 public:
  explicit ServerRows(DriverOptions options) : options_(std::move(options)) {
    db_.set_grace(kBulkGrace);
    if (!standby_ || Hosts(options_).size() == 1) return;
    fail(Errc::store_unavailable, options_.location + ": only the standby " + db_.host() +
                                      " answers, and it may lack the latest writes; wait for the "
                                      "primary, or name the standby alone");
  }

  [[nodiscard]] Description describe() const override {
    Description about{"postgresql", options_.location, identity_, schema_, true};
    about.standby = standby_;
    return about;
  }

  std::int64_t begin_read() override { return begin("REPEATABLE READ READ ONLY", ""); }
  std::int64_t begin_read_and_pause_commits() override {
    return begin("REPEATABLE READ READ ONLY", kPauseSql);
  }
  void resume_commits() override { db_.script("ROLLBACK TO paused"); }

  void read(const Selection& selection, const Sink& sink) override {
    end_copy();
    if (selection.table == Table::types) {
      Rows rows =
          db_.query("SELECT name, layout FROM shardbus.types WHERE cluster = $1 ORDER BY name",
                    {options_.cluster});
      while (rows.next()) sink({.type = rows.view(0), .texts = {rows.view(1)}});
      return;
    }
    if (selection.table == Table::partitions && schema_ == 1) return;
    if (selection.table == Table::views && schema_ < kViewsVersion) return;
    const auto emit = [&](const SqlRow& from) {
      Row row{selection.table, selection.type};
      const int column = read_plain_columns(from, row);
      if (!from.is_null(column)) row.size = from.i64(column);
      if (selection.values && row.size > 0) {
        row.offset = from.i64(column + 1);
        row.piece = from.view(column + 2);
      }
      sink(row);
    };
    const std::int64_t of = type(selection.type);
    if (selection.ids && has_id(selection.table)) {
      db_.stream(select_pieces_sql(selection, schema_, true), {of, named(*selection.ids).value()},
                 emit);
    } else {
      db_.stream(select_pieces_sql(selection, schema_, false), {of}, emit);
    }
  }

  OlderMoves older_moves(const std::string& name, bool is_added,
                         const std::vector<std::uint32_t>& roots) override {
    return read_older_moves(db_, type(name), is_added, roots);
  }
  std::uint64_t epoch_floor() override {
    return schema_ < kFloorVersion ? 0 : read_epoch_floor(db_);
  }

  std::int64_t begin_write() override {
    if (options_.read_only) fail(Errc::store_unavailable, "the store was opened read-only");
    const std::string settings =
        "SET LOCAL client_min_messages = warning; SET LOCAL lock_timeout = " +
        std::to_string(options_.timeout.count()) +
        "; SELECT set_config('synchronous_commit', 'on', true) "
        "WHERE current_setting('synchronous_commit') IN ('off', 'local')";
    return begin("READ COMMITTED", settings);
  }

  void write(const Row& row) override {
    order_.add(row);
    const std::int64_t of = ensure_type(row.type);
    if (!has_id(row.table)) return merge(of, row);
    if (row.table != Table::dead_letters || row.offset > 0) return copy_.add(of, row);
    Row numbered = row;
    numbered.numbers[0] = next_letter(row.numbers[0]);
    copy_.add(of, numbered);
  }

  void remove(Table table, const std::string& name, const std::vector<std::string>& ids) override {
    if (!has_id(table)) fail(Errc::invalid_argument, shape_of(table).table + " has no ids");
    end_copy();
    db_.stream(
        "DELETE FROM shardbus." + shape_of(table).table + " WHERE type = $1::bigint" + kOfIdsSql,
        {type(name), named(ids).value()}, {});
  }

  void set_restoring(bool restoring) override {
    end_copy();
    db_.query(restoring ? "INSERT INTO shardbus.restores VALUES ($1) ON CONFLICT DO NOTHING"
                        : "DELETE FROM shardbus.restores WHERE cluster = $1",
              {options_.cluster});
  }
  bool restoring() override {
    end_copy();
    return is_restoring(db_, options_);
  }

  void commit() override {
    end_copy();
    if (const auto letters = std::exchange(letters_, std::nullopt)) {
      db_.query("SELECT setval(pg_get_serial_sequence('shardbus.dead_letters', 'number'), $1)",
                {letters->last()});
    }
    // An archive has no floor; see "The floor of epochs" in ../README.md.
    if (const std::int64_t epoch = std::exchange(highest_epoch_, 0); epoch > 0)
      db_.script(raise_epoch_floor_sql(static_cast<std::uint64_t>(epoch)).c_str());
    db_.script("COMMIT");
  }

 private:
  std::int64_t begin(const std::string& isolation, const std::string& then) {
    const char* const untimed =
        db_.times_transactions() ? "SET LOCAL transaction_timeout = 0;" : "";
    db_.script(
        ("BEGIN ISOLATION LEVEL " + isolation + ";" + untimed + kBulkSettingsSql + then).c_str());
    Rows now = db_.query("SELECT shardbus.now_ms()");
    now.next();
    return now.i64(0);
  }

  void end_copy() {
    order_.expect_complete();
    copy_.finish();
  }

  [[nodiscard]] RowArray named(const std::vector<std::string>& ids) const {
    RowArray rows(row_types_, "named");
    for (const std::string& id : ids) rows.add({0, 0, id});
    return rows;
  }

  std::int64_t type(std::string_view name) {
    Rows row = db_.query("SELECT type FROM shardbus.types WHERE cluster = $1 AND name = $2",
                         {options_.cluster, sql_bytes(name)});
    return row.next() ? row.i64(0) : 0;
  }

  std::int64_t ensure_type(std::string_view name) {
    if (const auto known = types_.find(name); known != types_.end()) return known->second;
    copy_.finish();
    if (type(name) == 0) {
      db_.query("INSERT INTO shardbus.types (cluster, name) VALUES ($1, $2) ON CONFLICT DO NOTHING",
                {options_.cluster, sql_bytes(name)});
    }
    return types_[std::string(name)] = type(name);
  }

  void merge(std::int64_t of, const Row& row) {
    copy_.finish();
    const SqlValue layout = sql_bytes(row.texts[0]);
    if (row.table == Table::types) {
      db_.query("UPDATE shardbus.types SET layout = $2 WHERE type = $1::bigint", {of, layout});
    } else if (row.table == Table::leases) {
      db_.query(
          "INSERT INTO shardbus.leases AS l VALUES ($1::bigint, $2, $3) ON CONFLICT (type, shard) "
          "DO UPDATE SET epoch = greatest(l.epoch, $3), owner = 0, expires_ms = 0",
          {of, row.numbers[0], row.numbers[1]});
      highest_epoch_ = std::max(highest_epoch_, row.numbers[1]);
    } else {
      map_ += row.piece;
      if (!row.complete()) return;
      db_.query(
          "INSERT INTO shardbus.partitions AS p VALUES ($1::bigint, $2, $3, $4, $5) "
          "ON CONFLICT (type, layout, root) DO UPDATE SET version = $4, map = $5 WHERE p.version < "
          "$4",
          {of, layout, row.numbers[0], row.numbers[1], map_});
      map_.clear();
    }
  }

  // Clusters share the numbers. add_dead_letters in commit.sql takes the same lock.
  std::int64_t next_letter(std::int64_t wanted) {
    if (!letters_) {
      copy_.finish();
      db_.script("SELECT pg_advisory_xact_lock(x'53425553'::int, 1)");
      Rows row = db_.query(
          "SELECT pg_sequence_last_value(pg_get_serial_sequence('shardbus.dead_letters', "
          "'number'))");
      row.next();
      letters_.emplace(row.i64(0));
    }
    return letters_->assign(wanted);
  }

  DriverOptions options_;
  std::unique_ptr<Connection> connection_ = Hosts(options_).connect_to_newest().connection;
  Connection& db_ = *connection_;
  bool standby_ = is_standby(db_);
  std::string identity_ = prepare_database(db_, options_, {});
  std::uint32_t schema_ = schema_version(db_);
  RowTypes row_types_ = read_row_types(db_);
  RowCopy copy_{db_};
  PieceOrder order_{Errc::invalid_argument};
  std::map<std::string, std::int64_t, std::less<>> types_;
  std::string map_;  // the pieces so far
  std::optional<LetterNumbers> letters_;
  std::int64_t highest_epoch_ = 0;  // of the leases in this transaction
};

}  // namespace
}  // namespace shardbus::store::postgresql

namespace shardbus::store {

std::unique_ptr<RowDatabase> open_postgresql_rows(DriverOptions options) {
  return std::make_unique<postgresql::ServerRows>(std::move(options));
}

}  // namespace shardbus::store

#include "store/databases/change_log.hpp"

#include <thread>

#include "store/databases/fleet.hpp"
#include "store/postgresql/operation_log.hpp"

namespace shardbus::store::databases {
namespace {

// These tables hold nothing that outlasts one run of a move.
constexpr const char* kChangeTablesSql = R"(
  CREATE TABLE IF NOT EXISTS shardbus.tracked (type int PRIMARY KEY, until_ms bigint NOT NULL);
  CREATE TABLE IF NOT EXISTS shardbus.changes (
    type int, entry bigserial, kind int NOT NULL, shard bigint NOT NULL, id bytea NOT NULL,
    number bigint NOT NULL, name bytea NOT NULL, PRIMARY KEY (type, entry))
    WITH (vacuum_truncate = false);
  CREATE INDEX IF NOT EXISTS changes_by_id ON shardbus.changes (id);)";

std::string changed_column(const std::string& column, const char* otherwise) {
  return column.empty() ? otherwise : "coalesce(NEW." + column + ", OLD." + column + ")";
}

// Each database removes its expired rows itself.
std::string create_trigger_sql(std::size_t kind, const RowTable::Columns& c) {
  const std::string function = "shardbus.note_" + c.table + "()";
  return "IF to_regprocedure('" + function + "') IS NULL THEN CREATE FUNCTION " + function +
         " RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog AS $f$ "
         "BEGIN INSERT INTO shardbus.changes (type, kind, shard, id, number, name) SELECT type, " +
         std::to_string(kind) + ", " + changed_column(c.shard, "0") + ", " +
         changed_column(c.id, "''") + ", " + changed_column(c.number, "0") + ", " +
         changed_column(c.name, "''") +
         " FROM shardbus.tracked WHERE type = coalesce(NEW.type, OLD.type) AND until_ms > "
         "shardbus.now_ms(); RETURN NULL; END $f$; "
         "CREATE TRIGGER note_change AFTER INSERT OR UPDATE" +
         (c.expiry.empty() ? " OR DELETE" : "") + " ON shardbus." + c.table +
         " FOR EACH ROW EXECUTE FUNCTION " + function + "; END IF; ";
}

// Runs `body` while no write of a node is in progress, as each of them locks `leases` first.
void between_commits(Connection& db, const std::string& body) {
  constexpr int kAttempts = 50;
  std::string tables = "shardbus.leases";
  for (const RowTable& table : RowTable::all()) tables += ", shardbus." + table.columns().table;
  // The first lock makes autovacuum give way, which takes a while, and does not delay commits.
  const std::string sql = "BEGIN; SET LOCAL lock_timeout = 30000; LOCK TABLE " + tables +
                          " IN SHARE UPDATE EXCLUSIVE MODE; SET LOCAL lock_timeout = 200; "
                          "LOCK TABLE shardbus.leases IN EXCLUSIVE MODE; DO $$ BEGIN " +
                          body + " END $$; COMMIT";
  for (int attempt = 1;; ++attempt) {
    try {
      db.script(sql.c_str());
      return;
    } catch (const ResultError&) {
      if (!roll_back_if_locked(db) || attempt == kAttempts) throw;
    }
    std::this_thread::sleep_for(milliseconds(200));
  }
}

std::string switch_triggers_sql(const char* verb) {
  std::string sql;
  for (const RowTable& table : RowTable::all()) {
    // A move that an older release began has fewer triggers.
    sql += "IF to_regprocedure('shardbus.note_" + table.columns().table + "()') IS NOT NULL THEN ";
    sql += "ALTER TABLE shardbus." + table.columns().table + " " + verb +
           " TRIGGER note_change; END IF; ";
  }
  return sql;
}

bool has_change_log(Connection& db) {
  return db.query("SELECT WHERE to_regprocedure('shardbus.note_entities()') IS NOT NULL").next();
}

void clear_change_log(Connection& db, std::int64_t type) {
  db.query("DELETE FROM shardbus.tracked WHERE type = $1::bigint", {type});
  db.query("DELETE FROM shardbus.changes WHERE type = $1::bigint", {type});
}

}  // namespace

void ChangeLog::start() {
  if (!has_change_log(source_.db)) source_.db.script(kChangeTablesSql);
  clear_change_log(source_.db, source_.type);
  std::string body;
  for (std::size_t kind = 0; kind < RowTable::all().size(); ++kind)
    body += create_trigger_sql(kind, RowTable::all()[kind].columns());
  between_commits(source_.db, body + switch_triggers_sql("ENABLE") +
                                  "INSERT INTO shardbus.tracked VALUES (" +
                                  std::to_string(source_.type) + ", shardbus.now_ms() + 600000);");
  postgresql::settle_operation_log(source_.db);
}

void ChangeLog::stop(Connection& db, std::int64_t type) {
  if (!has_change_log(db)) return;
  clear_change_log(db, type);
  if (!db.query("SELECT FROM pg_trigger WHERE tgrelid = 'shardbus.entities'::regclass "
                "AND tgname = 'note_change' AND tgenabled <> 'D'")
           .next()) {
    return;
  }
  between_commits(
      db, "IF NOT EXISTS (SELECT FROM shardbus.tracked WHERE until_ms > shardbus.now_ms()) THEN " +
              switch_triggers_sql("DISABLE") + "END IF;");
}

void ChangeLog::keep_alive() {
  Rows row = source_.db.query(
      "WITH extended AS (UPDATE shardbus.tracked SET until_ms = shardbus.now_ms() + 600000 "
      "  WHERE type = $1::bigint AND until_ms - shardbus.now_ms() BETWEEN 60000 AND 570000) "
      "SELECT FROM shardbus.tracked WHERE type = $1 AND until_ms - shardbus.now_ms() >= 60000",
      {source_.type});
  if (!row.next())
    fail(Errc::store_unavailable, "the move stalled for so long that it has missed changes");
}

ChangeLog::Page ChangeLog::read(std::uint32_t limit) {
  Rows rows = source_.db.query(
      "SELECT entry, kind, shard, id, number, name FROM shardbus.changes WHERE type = $1::bigint "
      "ORDER BY entry LIMIT $2",
      {source_.type, limit});
  Page page;
  for (; rows.next(); ++page.size) {
    page.entries += (page.size == 0 ? "" : ",") + std::to_string(rows.i64(0));
    page.keys[rows.u32(1)].insert({rows.i64(2), rows.bytes(3), rows.i64(4), rows.bytes(5)});
  }
  page.entries += '}';
  return page;
}

// By number and not by range: a change with a lower number may commit later.
void ChangeLog::consume(const Page& page) {
  if (page.size == 0) return;
  source_.db.query(
      "DELETE FROM shardbus.changes WHERE ctid = ANY (ARRAY(SELECT (SELECT ctid FROM "
      "shardbus.changes WHERE type = $1::bigint AND entry = e) FROM unnest($2::text::bigint[]) e))",
      {source_.type, page.entries});
}

std::uint64_t ChangeLog::unchanged(std::size_t table, std::span<const RowKey> keys) {
  if (keys.empty()) return 0;
  Rows row = source_.db.query(
      "SELECT count(*) FROM unnest($3::shardbus.named[]) k WHERE (SELECT true FROM "
      "shardbus.changes c WHERE c.id = k.id AND (c.type + 0, kind, shard, number, c.name) = "
      "($1::bigint, $2::bigint, k.type, k.part, k.name) LIMIT 1) IS NULL",
      {source_.type, table, RowTable::key_array(source_, keys).value()});
  row.next();
  return row.u64(0);
}

}  // namespace shardbus::store::databases

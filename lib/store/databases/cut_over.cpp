#include "store/databases/cut_over.hpp"

#include <algorithm>
#include <random>
#include <thread>

#include "store/databases/homes.hpp"
#include "store/postgresql/epoch_floor.hpp"
#include "store/postgresql/older_moves.hpp"

namespace shardbus::store::databases {
namespace {

using postgresql::sql_array_of;

// Nodes report twice a second while a move is unfinished.
constexpr const char* kAbsentOwnerSql = R"(
  SELECT o FROM unnest($2::text::bigint[]) o WHERE NOT EXISTS (
    SELECT FROM shardbus.writers
    WHERE (writer, cluster) = (o, $1) AND time_ms > shardbus.now_ms() - 3000) LIMIT 1)";

// An older tool carries only the shards that have a lease, and only those leave a trace.
constexpr const char* kAddMissingLeasesSql = R"(
  INSERT INTO shardbus.leases (type, shard) SELECT $1::bigint, unnest($2::text::bigint[])
  ON CONFLICT DO NOTHING)";

constexpr const char* kExtendChainsSql = R"(
  INSERT INTO shardbus.carried AS c SELECT type, shard, epoch, epoch + 1 FROM shardbus.leases
  WHERE type = $1::bigint AND shard % 65536 = ANY ($2::text::bigint[])
  ON CONFLICT (type, shard) DO UPDATE SET last_epoch = excluded.last_epoch, first_epoch =
    CASE c.last_epoch WHEN excluded.first_epoch THEN c.first_epoch ELSE excluded.first_epoch END)";

constexpr const char* kReadLeasesSql = R"(
  SELECT coalesce(array_agg((type, shard, epoch, shardbus.expiry(expires_ms), owner, incarnation,
                           pinned, owner_name)::shardbus.leases), '{}')::text,
       coalesce(array_agg(c), '{}')::text, shardbus.now_ms()
  FROM shardbus.leases l JOIN shardbus.carried c USING (type, shard)
  WHERE type = $1::bigint AND shard % 65536 = ANY ($2::text::bigint[]))";

// The time that a lease has left is counted from later here, so it never ends earlier than its
// owner expects.
constexpr const char* kWriteLeasesSql = R"(
  WITH chains AS (
    INSERT INTO shardbus.carried
    SELECT $1::bigint, shard, first_epoch, last_epoch FROM unnest($3::text::shardbus.carried[])
    ON CONFLICT (type, shard) DO UPDATE
    SET first_epoch = excluded.first_epoch, last_epoch = excluded.last_epoch)
  INSERT INTO shardbus.leases
    (type, shard, epoch, expires_ms, owner, incarnation, pinned, owner_name)
  SELECT $1, shard, epoch + 1,
         CASE WHEN expires_ms > $4::bigint THEN expires_ms - $4 + shardbus.now_ms() ELSE 0 END,
         owner, incarnation, pinned, owner_name
  FROM unnest($2::text::shardbus.leases[]) ORDER BY shard
  ON CONFLICT (type, shard) DO UPDATE
  SET epoch = excluded.epoch, expires_ms = excluded.expires_ms, owner = excluded.owner,
      incarnation = excluded.incarnation, pinned = excluded.pinned,
      owner_name = excluded.owner_name)";

// An owner that has not noticed the move still reads here, but only until its lease runs out.
// Releases that know no directory must stay out of both databases.
constexpr const char* kDepartSql = R"(
  WITH ended AS (
    UPDATE shardbus.leases SET epoch = epoch + 1, expires_ms = 0, owner = 0, pinned = false
    WHERE type = $1::bigint AND shard % 65536 = ANY ($2::text::bigint[])),
  versioned AS (UPDATE shardbus.meta SET version = 2 WHERE version < 2)
  INSERT INTO shardbus.away SELECT $1, root, $3::bigint, $4::bigint, false, true, $5::bigint + (
    SELECT greatest(max(shardbus.expiry(expires_ms)), shardbus.now_ms())
  FROM shardbus.leases WHERE type = $1)
  FROM unnest($2::text::bigint[]) root)";

std::uint64_t new_ticket() {
  std::random_device random;
  return (std::uint64_t{random()} << 30U ^ random()) | 1U | postgresql::kTracelessTicket;
}

void pin_layout(Connection& db, const std::string& cluster, const std::string& type,
                std::uint32_t shard_count) {
  Rows pinned = db.query(
      "WITH t AS (SELECT type FROM shardbus.types WHERE (cluster, name, layout) = ($1, $2, $3) "
      "           FOR UPDATE), "
      "pin AS (INSERT INTO shardbus.away SELECT type, -1, 0, 0, false, false, 0 FROM t "
      "        ON CONFLICT DO NOTHING) SELECT FROM t",
      {cluster, type, std::to_string(shard_count) + " shards"});
  if (!pinned.next()) {
    fail(Errc::config_mismatch, "type " + type + " no longer has " + std::to_string(shard_count) +
                                    " shards; start the move again");
  }
}

std::int64_t pinned_type(Fleet& fleet, const Leg& leg, std::uint32_t database) {
  Connection& db = fleet.at(database);
  if (database == leg.to && database != 0) {
    // If its layout differs, that is from a time when the type has since left this database.
    db.query(
        "INSERT INTO shardbus.types AS t (cluster, name, layout) VALUES ($1, $2, $3) "
        "ON CONFLICT (cluster, name) DO UPDATE SET layout = $3 WHERE t.layout <> $3",
        {fleet.cluster(), leg.type, std::to_string(leg.shard_count) + " shards"});
  }
  pin_layout(db, fleet.cluster(), leg.type, leg.shard_count);
  return survey(db, fleet.cluster(), leg.type).type;
}

}  // namespace

std::vector<Leg> remaining_legs(const Directory& directory, const std::string& type) {
  const Move& move = directory.moves.at(type);
  const std::vector<std::uint32_t>& homes = directory.types.at(type);
  const bool forward = move.phase == MovePhase::moving || move.phase == MovePhase::moved;
  std::vector<Leg> legs;
  for (const auto& [root, origin] : move.from) {
    const std::uint32_t from = homes[root];
    const std::uint32_t to = forward ? move.to : origin;
    if (from == to) continue;
    auto leg =
        std::ranges::find_if(legs, [&](const Leg& l) { return l.from == from && l.to == to; });
    if (leg == legs.end())
      leg = legs.insert(leg, {type, static_cast<std::uint32_t>(homes.size()), from, to});
    leg->roots.insert(root);
  }
  return legs;
}

void require_one_home(Fleet& fleet, const Leg& leg) {
  const Holding source(fleet, leg.from, leg.type), target(fleet, leg.to, leg.type);
  const auto name = [&](std::uint32_t one) { return fleet.directory().databases[one].name; };
  for (const std::uint32_t root : leg.roots) {
    const std::string shard = " shard " + std::to_string(root) + " of " + leg.type;
    if (source.found.away.contains(root) || source.has_lost(root, target)) {
      fail(Errc::store_corrupt, "database '" + name(leg.from) + "' does not serve" + shard +
                                    "; if it went back in time, drop it and use `store restore "
                                    "--database`. Nothing was moved");
    }
    if (target.found.away.contains(root) || !target.leased.contains(root)) continue;
    fail(Errc::store_corrupt, "both '" + name(leg.from) + "' and '" + name(leg.to) + "' serve" +
                                  shard +
                                  "; keep the one with the newest rows, and replace the "
                                  "one that went back in time with `store restore --database`. "
                                  "Nothing was moved");
  }
}

void unpin_layout(Connection& db, std::int64_t type) {
  db.query("DELETE FROM shardbus.away WHERE type = $1::bigint AND root = -1", {type});
}

CutOver::CutOver(Fleet& fleet, const Leg& leg)
    : fleet_(fleet),
      leg_(leg),
      roots_(sql_array_of(leg.roots)),
      source_(fleet.at(leg.from), pinned_type(fleet, leg, leg.from)),
      target_(fleet.at(leg.to), pinned_type(fleet, leg, leg.to)),
      ticket_(new_ticket()) {
  carry_lapse();
  target_.db.query(
      "INSERT INTO shardbus.away SELECT $1::bigint, root, $3::bigint, $4::bigint, true, true, 0 "
      "FROM unnest($2::text::bigint[]) root ON CONFLICT (type, root) DO UPDATE "
      "SET database = $3, ticket = $4, arriving = true, kept = true",
      {target_.type, roots_, leg.from, ticket_});
}

// It precedes the ticket, which hides the traces. These shards get no new ones, as other tools are
// locked out.
void CutOver::carry_lapse() {
  const auto read = [this] {
    return postgresql::read_older_moves(source_.db, source_.type, leg_.from != 0,
                                        {leg_.roots.begin(), leg_.roots.end()});
  };
  const OlderMoves moves = read();
  postgresql::date_older_moves(source_.db, moves, postgresql::read_epoch_floor(fleet_.at(0)));
  postgresql::raise_lapse(target_.db, target_.type, read().lapse);
}

void CutOver::await_nodes(const std::function<void()>& meanwhile) {
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(10);
  while (true) {
    std::map<std::int64_t, std::string> names;
    std::vector<std::int64_t> owners;
    Rows rows = source_.db.query(
        "SELECT DISTINCT owner, owner_name FROM shardbus.leases "
        "WHERE type = $1::bigint AND shardbus.expiry(expires_ms) > shardbus.now_ms()",
        {source_.type});
    while (rows.next()) names[owners.emplace_back(rows.i64(0))] = rows.bytes(1);
    Rows absent = target_.db.query(kAbsentOwnerSql, {fleet_.cluster(), sql_array_of(owners)});
    if (!absent.next()) return;
    if (std::chrono::steady_clock::now() > deadline) {
      fail(Errc::config_mismatch,
           "node '" + names[absent.i64(0)] + "' has not connected to database '" +
               fleet_.directory().databases[leg_.to].name +
               "'; check its release, its password file, and store.disconnected in its log");
    }
    meanwhile();
    std::this_thread::sleep_for(milliseconds(50));
  }
}

// A lock on the table is granted in turn. Locking its rows could deadlock with commits.
bool CutOver::freeze(milliseconds silence) {
  const std::string limit = std::to_string(silence.count());
  try {
    source_.db.script(("BEGIN; SET LOCAL idle_in_transaction_session_timeout = " + limit +
                       "; SET LOCAL lock_timeout = " + std::to_string(silence.count() / 3) +
                       "; LOCK TABLE shardbus.leases IN EXCLUSIVE MODE")
                          .c_str());
    return true;
  } catch (const ResultError&) {
    if (!roll_back_if_locked(source_.db)) throw;
    return false;
  }
}

void CutOver::thaw() {
  source_.db.script("COMMIT");
}

// This commit of the target also makes the rows that were copied before it durable.
void CutOver::carry_leases() {
  source_.db.query(kAddMissingLeasesSql, {source_.type, roots_});
  source_.db.query(kExtendChainsSql, {source_.type, roots_});
  Rows leases = source_.db.query(kReadLeasesSql, {source_.type, roots_});
  leases.next();
  target_.db.script("BEGIN");
  target_.db.query(kWriteLeasesSql,
                   {target_.type, leases.bytes(0), leases.bytes(1), leases.i64(2)});
  target_.db.script(
      postgresql::raise_epoch_floor_sql(postgresql::read_epoch_floor(source_.db)).c_str());
  target_.db.script("UPDATE shardbus.meta SET version = greatest(version, 2); COMMIT");
}

void CutOver::complete() {
  constexpr std::int64_t kQuietMarginMs = 2000;
  const auto began = std::chrono::steady_clock::now();
  carry_leases();
  // The leases end later in the target by up to the time that this took.
  const auto took = std::chrono::ceil<milliseconds>(std::chrono::steady_clock::now() - began);
  source_.db.query(kDepartSql,
                   {source_.type, roots_, leg_.to, ticket_, kQuietMarginMs + took.count()});
  source_.db.script("COMMIT");
  admit(target_.db, fleet_.cluster(), leg_.type, ticket_);
}

}  // namespace shardbus::store::databases

#include "store/databases/away.hpp"

#include <charconv>

#include "store/postgresql/older_moves.hpp"

namespace shardbus::store::databases {
namespace {

// The row with root -1 only keeps the layout from changing.
constexpr const char* kSurveySql = R"(
  SELECT t.type, t.layout, p.* FROM shardbus.types t LEFT JOIN LATERAL (
    SELECT 1, root, database, ticket, quiet_ms, arriving, kept FROM shardbus.away
    WHERE type = t.type AND root >= 0
    UNION ALL SELECT 2, shard, first_epoch, last_epoch, 0, false, false FROM shardbus.carried
    WHERE type = t.type AND $3::bigint <> 0) p ON true
  WHERE cluster = $1 AND name = $2)";

// It also cancels the trace of the cut-over if the ticket says so; see postgresql/older_moves.hpp.
constexpr const char* kAdmitSql = R"(
  WITH admitted AS (
    DELETE FROM shardbus.away WHERE arriving AND ticket = $3 AND type = (
      SELECT type FROM shardbus.types WHERE cluster = $1 AND name = $2) RETURNING type, root)
  INSERT INTO shardbus.carried
  SELECT -(SELECT min(type) FROM admitted), root, 0, -sum(epoch) FROM (
    SELECT root, 0, true FROM admitted
    UNION ALL SELECT shard % 65536, last_epoch, false FROM shardbus.carried
    WHERE type = (SELECT min(type) FROM admitted)) f (root, epoch, is_admitted)
  WHERE $3 >= $4::bigint GROUP BY root HAVING bool_or(is_admitted)
  ON CONFLICT (type, shard) DO UPDATE SET last_epoch = excluded.last_epoch)";

std::pair<Survey, Carried> read_survey(Rows rows) {
  Survey found;
  Carried carried;
  while (rows.next()) {
    found.type = rows.i64(0);
    found.layout = rows.view(1);
    if (rows.i64(2) == 2) carried[rows.u32(3)] = {rows.u64(4), rows.u64(5)};
    if (rows.i64(2) != 1) continue;
    found.away[rows.u32(3)] = {rows.u32(4), rows.u64(5), rows.i64(7) != 0, rows.i64(8) != 0,
                               rows.i64(6)};
  }
  found.shard_count = shards_of_layout(found.layout);
  return {std::move(found), std::move(carried)};
}

}  // namespace

std::uint32_t shards_of_layout(const std::string& layout) {
  std::uint32_t count = 0;
  std::from_chars(layout.data(), layout.data() + layout.size(), count);
  return count <= kFamilyStride && layout == std::to_string(count) + " shards" ? count : 0;
}

Survey survey(Connection& db, const std::string& cluster, const std::string& type) {
  return read_survey(db.query(kSurveySql, {cluster, type, 0})).first;
}

std::pair<Survey, Carried> survey_with_leases(Connection& db, const std::string& cluster,
                                              const std::string& type) {
  return read_survey(db.query(kSurveySql, {cluster, type, 1}));
}

std::set<std::uint32_t> leased_roots(Connection& db, std::int64_t type) {
  std::set<std::uint32_t> roots;
  Rows rows = db.query(
      "SELECT DISTINCT shard % 65536 FROM shardbus.leases WHERE type = $1::bigint AND epoch > 0",
      {type});
  while (rows.next()) roots.insert(rows.u32(0));
  return roots;
}

void admit(Connection& db, const std::string& cluster, const std::string& type,
           std::uint64_t ticket) {
  db.query(kAdmitSql, {cluster, type, ticket, postgresql::kTracelessTicket});
}

}  // namespace shardbus::store::databases

#include "store/postgresql/map_replacement.hpp"

namespace shardbus::store::postgresql {
namespace {

// A script has no parameters, so each value is written with digits alone.
std::string number(std::uint64_t value) {
  return std::to_string(value) + "::bigint";
}

std::string bytes(std::string_view value) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text = "decode('";
  for (const char byte : value) {
    text += kDigits[static_cast<unsigned char>(byte) >> 4U];
    text += kDigits[static_cast<unsigned char>(byte) & 15U];
  }
  return text + "', 'hex')";
}

std::string shard_array(const std::vector<std::uint32_t>& shards) {
  std::string list;
  for (const std::uint32_t shard : shards)
    list += (list.empty() ? "ROW(" : ", ROW(") + number(shard) + ")";
  return "ARRAY[" + list + "]::shardbus.shard[]";
}

// Its result is the shard of a commit to wait for, if there is one. The comparison is a statement
// of its own, so that it sees what was committed while the lock was awaited.
std::string attempt_sql(const std::string& type, const Partition& old, const Partition& next,
                        const std::vector<std::uint32_t>& shards) {
  const std::string family = type + ", " + bytes(next.layout) + ", " + number(next.root);
  return "SELECT FROM shardbus.types WHERE type = " + type + " FOR UPDATE; " +
         "SELECT shardbus.refuse_away(" + type + ", " + number(next.root) + "); " +
         "SELECT (shardbus.try_repartition(" + family + ", " + number(next.version) + ", " +
         bytes(next.map) + ", " + shard_array(shards) + ", NULL)).o_busy " +
         "FROM (SELECT) one LEFT JOIN shardbus.partitions ON (type, layout, root) = (" + family +
         ") WHERE (coalesce(version, 0), coalesce(map, '')) = (" + number(old.version) + ", " +
         bytes(old.map) + ")";
}

}  // namespace

// Like the procedure shardbus.repartition. A node may have to use an older schema, and its role may
// not write routines, so each attempt is plain SQL. It is one request, so a paused node holds no
// lock.
void replace_map(Connection& db, std::int64_t type, const Partition& old, const Partition& next,
                 const std::vector<std::uint32_t>& shards, milliseconds wait) {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point deadline = Clock::now() + wait;
  const std::string type_sql = number(static_cast<std::uint64_t>(type));
  const std::string attempt = attempt_sql(type_sql, old, next, shards);
  std::string wait_for_commit;
  do {
    std::string sql = "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; CALL shardbus.begin_write(" +
                      db.run_check() + " + " + std::to_string(wait.count()) + "); ";
    Rows busy = db.script(sql.append(wait_for_commit).append(attempt).c_str());
    if (!busy.next() || busy.is_null(0)) return;
    wait_for_commit = "SELECT FROM shardbus.leases WHERE (type, shard) = (" + type_sql + ", " +
                      number(std::stoull(busy.bytes(0))) + ") FOR UPDATE; ";
    wait = std::chrono::ceil<milliseconds>(deadline - Clock::now());
  } while (wait > milliseconds::zero());
  fail(Errc::store_unavailable, "the previous owner of a shard is still writing");
}

}  // namespace shardbus::store::postgresql

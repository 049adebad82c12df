// Adds up the databases' summaries, without the copies that a move is making or has left behind.
#include "base/hash.hpp"
#include "store/databases/routed.hpp"
#include "store/databases/routing.hpp"

namespace shardbus::store::databases {
namespace {

using Summaries = std::vector<TypeSummary>;

struct CountedTable {
  std::uint64_t TypeSummary::*count;
  const char* sql;  // ids from $2 on, each with its number of rows
};

constexpr std::array<CountedTable, 6> kCountedTables{{
    {&TypeSummary::entities,
     "SELECT id, (state IS NOT NULL OR EXISTS (SELECT FROM shardbus.events WHERE (type, id) = "
     "(e.type, e.id) OFFSET 0))::int FROM shardbus.entities e WHERE type = $1::bigint AND id >= $2 "
     "ORDER BY id LIMIT 5000"},
    {&TypeSummary::events,
     "SELECT id, count(*) FROM shardbus.events WHERE type = $1::bigint AND id >= $2 "
     "GROUP BY id ORDER BY id LIMIT 5000"},
    {&TypeSummary::operations,
     "SELECT id, count(*) FROM shardbus.operations WHERE type = $1::bigint AND id >= $2 "
     "GROUP BY id ORDER BY id LIMIT 5000"},
    {&TypeSummary::outbox,
     "SELECT id, count(*) FROM shardbus.outbox WHERE type = $1::bigint AND id >= $2 "
     "GROUP BY id ORDER BY id LIMIT 5000"},
    {&TypeSummary::reminders,
     "SELECT id, count(*) FILTER (WHERE due_ms < 1::bigint << 52) "  // see kPositionRowsFrom
     "FROM shardbus.reminders WHERE type = $1::bigint AND id >= $2 "
     "GROUP BY id ORDER BY id LIMIT 5000"},
    {&TypeSummary::remembered,
     "SELECT id, count(*) FROM shardbus.remembered WHERE type = $1::bigint AND id >= $2 "
     "GROUP BY id ORDER BY id LIMIT 50000"},
}};

// SQL cannot tell an id's shard, so this reads every id.
void recount(Connection& db, const Survey& found, TypeSummary& summary) {
  for (const CountedTable& table : kCountedTables) {
    summary.*table.count = 0;
    for (std::string from, last = "-"; from != last;) {
      last = from;
      for (Rows rows = db.query(table.sql, {found.type, last}); rows.next();) {
        if (!found.away.contains(shard_of(rows.view(0), found.shard_count).value))
          summary.*table.count += rows.u64(1);
        from = rows.bytes(0) + '\0';
      }
    }
  }
}

Summaries without_copies(Connection& db, const std::string& cluster, Summaries summaries) {
  for (TypeSummary& summary : summaries) {
    const Survey found = survey(db, cluster, summary.type);
    if (found.shard_count != 0 &&
        std::ranges::any_of(found.away, [](const auto& one) { return one.second.kept; })) {
      recount(db, found, summary);
    }
  }
  return summaries;
}

struct Tally {
  void add(const TypeSummary& part) {
    TypeSummary& sum = types[part.type];
    sum.type = part.type;
    for (const CountedTable& table : kCountedTables) sum.*table.count += part.*table.count;
    sum.dead_letters += part.dead_letters;
    sum.leases += part.leases;
    sum.highest_epoch = std::max(sum.highest_epoch, part.highest_epoch);
  }

  std::shared_ptr<Routing> routing;
  Store::Done<Summaries> done;
  std::vector<std::uint32_t> databases = routing->pools().numbers();
  std::map<std::string, TypeSummary> types{};
};

void tally_from(std::size_t index, const std::shared_ptr<Tally>& tally) {
  Pools& pools = tally->routing->pools();
  if (index == tally->databases.size()) {
    Summaries all;
    for (auto& [name, summary] : tally->types) all.push_back(std::move(summary));
    return tally->done(std::move(all));
  }
  const std::uint32_t database = tally->databases[index];
  const auto add = [=](const Result<Summaries>& part) {
    if (!part) return tally->done(part.error());
    for (const TypeSummary& one : *part) tally->add(one);
    tally_from(index + 1, tally);
  };
  pools.at(database)->summarize([=, &pools](const Result<Summaries>& stored) {
    if (!stored || tally->databases.size() == 1) return add(stored);
    const auto count = [cluster = tally->routing->cluster(), all = *stored](Connection& db) {
      return without_copies(db, cluster, all);
    };
    pools.run<Summaries>(database, CallKind::inspect, count, add);
  });
}

}  // namespace

void summarize_all(std::shared_ptr<Routing> routing, Store::Done<Summaries> done) {
  tally_from(0, std::make_shared<Tally>(Tally{std::move(routing), std::move(done)}));
}

}  // namespace shardbus::store::databases

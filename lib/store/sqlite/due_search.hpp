// Finds one page of Store::find_due. Errors are thrown as ResultError.
#pragma once

#include "store/sqlite/tables.hpp"

namespace shardbus::store::sqlite {

// The primary key gives ids in order, but also the reminders that are not due. The time index
// gives only due ones, but all of them for every page. So this walks the key until it has spent
// about what the index would cost. All pages together then cost a small multiple of one walk.
class DueSearch {
 public:
  DueSearch(Connection& db, const Tables::Type& type, const DueQuery& query)
      : db_(db), type_(type), query_(query), roots_(roots_of(query.shards)) {}

  std::vector<std::string> page() && {
    if (const std::optional<std::string> rest = walk_keys(first_id(query_))) {
      Rows rows = db_.query(kByTimeSql, {type_.number, *rest, query_.until_ms});
      while (!full() && rows.next()) take(rows);
    }
    return std::move(ids_);
  }

 private:
  static constexpr std::int64_t kFirstBudget = 256;  // rows
  static constexpr const char* kByKeySql = R"(
    SELECT id, shard, layout, 1 FROM outbox WHERE type = ?1 AND id >= ?2
    UNION ALL SELECT id, shard, layout, due_ms <= ?3 FROM reminders WHERE type = ?1 AND id >= ?2
    ORDER BY id)";
  static constexpr const char* kByTimeSql = R"(
    SELECT id, shard, layout FROM outbox WHERE type = ?1 AND id >= ?2
    UNION ALL SELECT id, shard, layout FROM reminders INDEXED BY reminders_by_time
      WHERE type = ?1 AND id >= ?2 AND due_ms <= ?3
    ORDER BY id)";
  static constexpr const char* kMoreDueSql = R"(
    SELECT 1 FROM reminders INDEXED BY reminders_by_time WHERE type = ? AND due_ms <= ?
    LIMIT 1 OFFSET ?)";

  // Gives the id from which the time index is cheaper, or nothing if the page is complete.
  std::optional<std::string> walk_keys(const std::string& first) {
    Rows rows = db_.query(kByKeySql, {type_.number, first, query_.until_ms});
    for (std::int64_t walked = 0, budget = 0; !full() && rows.next(); ++walked) {
      if (walked == budget) {
        budget = std::max(kFirstBudget, 2 * budget);
        if (db_.number(kMoreDueSql, {type_.number, query_.until_ms, budget}) == 0)
          return rows.bytes(0);
      }
      if (rows.i64(3) != 0) take(rows);
    }
    return std::nullopt;
  }

  void take(const Rows& row) {
    if (!roots_.contains(root_of(row.u32(1))) && row.view(2) == type_.layout) return;
    if (ids_.empty() || ids_.back() != row.view(0)) ids_.push_back(row.bytes(0));
  }
  [[nodiscard]] bool full() const { return ids_.size() >= query_.limit; }

  Connection& db_;
  const Tables::Type& type_;
  const DueQuery& query_;
  const std::set<std::uint32_t> roots_;
  std::vector<std::string> ids_;
};

}  // namespace shardbus::store::sqlite

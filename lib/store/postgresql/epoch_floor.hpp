// The floor of a database's epochs; see base/model/epoch_floor.hpp. Errors are thrown as
// ResultError.
#pragma once

#include "store/postgresql/connection.hpp"

namespace shardbus::store::postgresql {

// The one that the next grant would find. On a new timeline, that grant raises the stored one.
inline std::uint64_t read_epoch_floor(Connection& db) {
  Rows row = db.query(
      "SELECT max(greatest(epoch_floor, CASE WHEN timeline <> shardbus.timeline() "
      "THEN shardbus.now_ms() END)) FROM shardbus.history");
  return row.next() ? row.u64(0) : 0;
}

// The statement that raises it. It writes the row even if that is high enough, so that its commit
// waits for a synchronous standby.
inline std::string raise_epoch_floor_sql(std::uint64_t epoch) {
  return "UPDATE shardbus.history SET epoch_floor = greatest(epoch_floor, " +
         std::to_string(epoch) + ")";
}

}  // namespace shardbus::store::postgresql

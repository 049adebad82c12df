// The times that decide whether a repeated message is recognised.
#pragma once

#include "shardbus/store_rows.hpp"

namespace shardbus::store::backup {

// Moves a row to a clock that is `ms` ahead. An outbox message is given up when its receiver may
// have forgotten its operation id, so the two must age together.
inline void shift_retention(Row& row, std::int64_t ms) {
  const auto shift = [ms](std::int64_t& time) {
    if (__builtin_add_overflow(time, ms, &time)) time = ms > 0 ? INT64_MAX : INT64_MIN;
  };
  if (row.table == Table::operations) shift(row.numbers[0]);
  if (row.table == Table::outbox) shift(row.numbers[2]);
}

}  // namespace shardbus::store::backup

// Writes the rows of `reminders` that never come due; see kPositionRowsFrom.
#pragma once

#include "runtime/durable/durable_table.hpp"

namespace shardbus::runtime {

// These add to the entity's next write.
void put_row(DurableTable& table, Record& record, store::Reminder row);
void remove_row(DurableTable& table, Record& record, const std::string& name);

}  // namespace shardbus::runtime

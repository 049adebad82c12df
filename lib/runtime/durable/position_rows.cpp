#include "runtime/durable/position_rows.hpp"

namespace shardbus::runtime {

void put_row(DurableTable& table, Record& record, store::Reminder row) {
  std::vector<store::Reminder>& rows = table.write(record, 0).reminders;
  const auto same = std::ranges::find(rows, row.name, &store::Reminder::name);
  if (same != rows.end()) {
    *same = std::move(row);
    return;
  }
  table.write(record, sizeof row + row.name.size() + row.payload.size());
  rows.push_back(std::move(row));
}

void remove_row(DurableTable& table, Record& record, const std::string& name) {
  store::EntityWrite& write = table.write(record, name.size());
  std::erase_if(write.reminders, [&name](const store::Reminder& one) { return one.name == name; });
  write.remove_reminders.push_back(name);
}

}  // namespace shardbus::runtime

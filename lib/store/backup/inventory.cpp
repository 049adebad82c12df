#include "store/backup/inventory.hpp"

#include "base/hash.hpp"
#include "store/checksum.hpp"

namespace shardbus::store::backup {
namespace {

// In the order of Table, from `entities`.
constexpr std::array kRowCounts{&ShardInventory::entities,    &ShardInventory::events,
                                &ShardInventory::operations,  &ShardInventory::outbox,
                                &ShardInventory::reminders,   &ShardInventory::remembered,
                                &ShardInventory::dead_letters};

}  // namespace

void Inventory::add(const Row& row, std::string_view record) {
  order_.add(row);
  if (row.table == Table::types) {
    types_.try_emplace(std::string(row.type), Type{standard_shard_count(row.texts[0])});
  }
  const auto type = types_.find(row.type);
  if (type == types_.end()) fail(Errc::store_corrupt, "a row comes before its type");
  if (!has_id(row.table)) return;
  std::optional<std::uint32_t> shard;
  if (const std::uint32_t count = type->second.shard_count) {
    shard = shard_of(row.id, count).value;
  } else if (row.table == Table::remembered) {
    shard = root_of(static_cast<std::uint32_t>(row.numbers[0]));
  }
  ShardInventory& sums = type->second.shards[shard];
  const auto index =
      static_cast<std::size_t>(row.table) - static_cast<std::size_t>(Table::entities);
  if (row.offset == 0 && row.table != Table::views) ++(sums.*kRowCounts.at(index));
  sums.bytes += record.size();
  sums.checksum += crc32_of(record);
  check_stored_checksum(row);
}

void Inventory::check_stored_checksum(const Row& row) {
  if (!is_checksum(row.table, 4) || row.numbers[4] == -1) return;
  if (row.offset == 0) {
    const std::int64_t revision = row.numbers[row.table == Table::entities ? 2 : 0];
    value_checksum_ = record_checksum(static_cast<std::uint64_t>(revision),
                                      static_cast<std::uint32_t>(row.numbers[3]), {});
  }
  value_checksum_ = crc32_of(row.piece, value_checksum_);
  if (row.complete() && value_checksum_ != row.numbers[4]) ++damaged_;
}

void Inventory::finish(BackupInfo& info) const {
  order_.expect_complete();
  info.damaged = damaged_;
  for (const auto& [name, type] : types_) {
    for (const auto& [shard, sums] : type.shards) {
      ShardInventory& entry = info.shards.emplace_back(sums);
      entry.type = name;
      entry.shard = shard;
    }
  }
}

}  // namespace shardbus::store::backup

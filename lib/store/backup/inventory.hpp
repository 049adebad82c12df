// Counts and checksums the rows of an archive for each shard.
#pragma once

#include <map>

#include "shardbus/store_backup.hpp"
#include "store/row_shapes.hpp"

namespace shardbus::store::backup {

class Inventory {
 public:
  // `record` is the row as the archive has it. Throws ResultError (store_corrupt) for a row that
  // cannot follow the earlier ones.
  void add(const Row& row, std::string_view record);
  // Sets `shards` and `damaged`.
  void finish(BackupInfo& info) const;

 private:
  struct Type {
    std::uint32_t shard_count = 0;  // 0: the shard of an id is unknown
    std::map<std::optional<std::uint32_t>, ShardInventory> shards{};
  };

  void check_stored_checksum(const Row& row);

  std::map<std::string, Type, std::less<>> types_;
  PieceOrder order_{Errc::store_corrupt};
  std::uint32_t value_checksum_ = 0;
  std::uint64_t damaged_ = 0;
};

}  // namespace shardbus::store::backup

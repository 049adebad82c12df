// Loads the part of an archive that belongs to one database of several. Errors are thrown as
// ResultError.
#pragma once

#include "base/model/epoch_floor.hpp"
#include "shardbus/databases.hpp"
#include "store/backup/archive_file.hpp"

namespace shardbus::store::backup {

// Writes, in one transaction, the shards that `directory` places in database `number`, wherever
// they were at the time of the backup. Returns the archive's lapses, or nothing if it has
// subscriptions but no receipt of its own; see store/custody.hpp.
[[nodiscard]] std::optional<Lapses> load_share(BlockReader& file, const BackupInfo& verified,
                                               const Directory& directory, std::uint32_t number,
                                               RowDatabase& target);

}  // namespace shardbus::store::backup

// Loads the part of an archive that belongs to one database of several. Errors are thrown as
// ResultError.
#pragma once

#include "shardbus/databases.hpp"
#include "store/backup/archive_file.hpp"

namespace shardbus::store::backup {

// Writes, in one transaction, the shards that `directory` places in database `number`, wherever
// they were at the time of the backup. Returns whether the archive has subscriptions, and rows
// that an older tool may have moved; see store/custody.hpp.
[[nodiscard]] bool load_share(BlockReader& file, const BackupInfo& verified,
                              const Directory& directory, std::uint32_t number,
                              RowDatabase& target);

}  // namespace shardbus::store::backup

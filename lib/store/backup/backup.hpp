// backup_store, for a store whose databases `locate` finds. Errors are thrown as ResultError.
#pragma once

#include "store/backup/archive_file.hpp"
#include "store/backup/snapshot.hpp"

namespace shardbus::store::backup {

BackupInfo write_backup(const StoreOptions& options, const std::string& cluster,
                        const Locate& locate, BlockWriter& file);

}  // namespace shardbus::store::backup

// The archive that `store verify` or `store restore` reads.
#pragma once

#include <shardbus/store_backup.hpp>

namespace shardbusctl {

using ReadArchive = std::function<shardbus::Result<shardbus::BackupInfo>(const std::string& path)>;

// For "-", `read` gets a nameless copy of stdin in TMPDIR, because a restore checks the whole
// archive before it loads a row. An error of that copy ends the command.
shardbus::Result<shardbus::BackupInfo> with_archive(const std::string& name,
                                                    const ReadArchive& read);

}  // namespace shardbusctl

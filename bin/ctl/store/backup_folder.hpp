// A folder of backups with a retention policy.
//
// It prunes only right after it has read back a new archive without damage, and never that one. It
// removes only files that its catalogue lists and that still are what it wrote.
#pragma once

#include <shardbus/store_backup.hpp>

#include "ctl/store/catalogue.hpp"
#include "ctl/store/open_file.hpp"

namespace shardbusctl {

// An archive stays if either rule keeps it. With both at 0, all stay.
struct Retention {
  std::uint32_t count = 0;
  milliseconds age{0};

  [[nodiscard]] bool prunes() const { return count > 0 || age.count() > 0; }
};

struct FolderBackup {
  std::string path;
  shardbus::BackupInfo info{};
  std::vector<std::string> pruned{};
  std::vector<std::string> warnings{};
};

// Creates the folder if its parent exists. Errors end the command.
FolderBackup back_up_into(const std::filesystem::path& folder, const shardbus::StoreOptions& store,
                          const std::string& cluster, const Retention& retention,
                          const shardbus::BackupProgress& progress);
// The catalogue, with the `state` of each file.
Json list_backups(const std::filesystem::path& folder);

}  // namespace shardbusctl

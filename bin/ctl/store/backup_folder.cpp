#include "ctl/store/backup_folder.hpp"

#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <nlohmann/json.hpp>

#include "ctl/id_text.hpp"
#include "ctl/store/backup.hpp"

namespace shardbusctl {
namespace {

enum class ArchiveState : std::uint8_t { present, missing, changed };

std::uint64_t backup_clock_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::floor<milliseconds>(now).count());
}

ArchiveState archive_state(const std::filesystem::path& folder, const CatalogueEntry& entry) {
  const std::string path = folder / entry.file;
  struct stat info {};
  if (::lstat(path.c_str(), &info) != 0)
    return errno == ENOENT ? ArchiveState::missing : ArchiveState::changed;
  const bool same = S_ISREG(info.st_mode) && std::cmp_equal(info.st_size, entry.bytes);
  return same ? ArchiveState::present : ArchiveState::changed;
}

// On a file that is open for writing, as NFS requires.
OpenFile lock_backup_folder(const std::filesystem::path& folder) {
  if (::mkdir(folder.c_str(), 0700) != 0 && errno != EEXIST) fail_on_file("create", folder);
  const std::string path = folder / "catalogue.lock";
  OpenFile lock(std::fopen(path.c_str(), "a"));
  if (lock && ::flock(::fileno(lock.get()), LOCK_EX | LOCK_NB) == 0) return lock;
  if (errno != EWOULDBLOCK) fail_on_file("lock", path);
  fail(Exit::failed, "another backup is writing to " + folder.string() + "; wait for it");
}

CatalogueEntry catalogue_entry(const std::string& file, const shardbus::BackupInfo& info) {
  const auto text = [](const std::string& bytes) {
    return id_json(bytes).is_string() ? bytes : shell_word(bytes);
  };
  CatalogueEntry entry{file,
                       text(info.cluster),
                       text(info.databases.at(0)),
                       static_cast<std::uint64_t>(info.time_ms),
                       backup_clock_ms(),
                       info.bytes,
                       0,
                       info.damaged};
  for (const shardbus::ShardInventory& shard : info.shards) {
    if (!is_cluster_record(shard.type)) entry.entities += shard.entities;
  }
  return entry;
}

void prune_archives(const std::filesystem::path& folder, const Catalogue& catalogue,
                    const Retention& retention, const shardbus::BackupProgress& progress,
                    FolderBackup& result) {
  const CatalogueEntry& newest = catalogue.back();
  const auto age = static_cast<std::uint64_t>(retention.age.count());
  std::uint32_t seen = 1;
  std::uint64_t largest = newest.entities;
  for (auto entry = catalogue.rbegin() + 1; entry != catalogue.rend(); ++entry) {
    if (entry->cluster != newest.cluster || entry->store != newest.store) continue;
    const std::string path = folder / entry->file;
    bool intact = archive_state(folder, *entry) == ArchiveState::present;
    if (intact) {
      // A wiped database gives a valid archive too.
      if (entry->damaged == 0 && entry->entities > 2 * largest) {
        largest = entry->entities;
        result.warnings.push_back(
            entry->file + " has over twice the entities of the new archive, so it is not pruned");
        continue;
      }
      if (entry->damaged == 0) ++seen;
      if (seen <= retention.count || (age > 0 && entry->time_ms + age > newest.time_ms)) continue;
      const auto found = shardbus::verify_backup(path, progress);
      if (!progress(0)) return;
      intact = found && std::cmp_equal(found->time_ms, entry->time_ms);
    }
    if (!intact) {
      result.warnings.push_back(entry->file +
                                " has changed or cannot be read, so it is not pruned");
    } else if (::unlink(path.c_str()) == 0) {
      result.pruned.push_back(entry->file);
    } else {
      fail_on_file("prune", path);
    }
  }
}

void warn_of_strays(const std::filesystem::path& folder, const Catalogue& catalogue,
                    FolderBackup& result) {
  std::ptrdiff_t strays =
      -std::ranges::count(catalogue, catalogue.back().store, &CatalogueEntry::store);
  std::error_code unreadable;
  for (const auto& file : std::filesystem::directory_iterator(folder, unreadable))
    strays += file.path().filename().string().starts_with("backup-") ? 1 : 0;
  if (strays <= 0) return;
  result.warnings.push_back(std::to_string(strays) +
                            " of the files backup-* are unlisted or from another --store, so this "
                            "command never prunes them");
}

}  // namespace

FolderBackup back_up_into(const std::filesystem::path& folder, const shardbus::StoreOptions& store,
                          const std::string& cluster, const Retention& retention,
                          const shardbus::BackupProgress& progress) {
  const OpenFile lock = lock_backup_folder(folder);
  const auto is_missing = [&](const CatalogueEntry& entry) {
    return archive_state(folder, entry) == ArchiveState::missing;
  };
  Catalogue catalogue = read_catalogue(folder);
  std::erase_if(catalogue, is_missing);
  const std::string name = archive_name(backup_clock_ms());
  FolderBackup result{folder / name};
  auto info = shardbus::backup_store(store, cluster, result.path, progress);
  if (info) info = shardbus::verify_backup(result.path, progress);
  if (!info) fail_on_store(info.error());
  result.info = *info;
  catalogue.push_back(catalogue_entry(name, *info));
  // A relative path names another database from another folder, whose archives must not be pruned.
  constexpr std::string_view kFile = "sqlite:";
  if (std::string& url = catalogue.back().store; url.starts_with(kFile)) {
    const auto file = std::filesystem::absolute(url.substr(kFile.size())).lexically_normal();
    url = std::string(kFile) + file.string();
  }
  write_catalogue(folder, catalogue);
  if (!retention.prunes()) return result;
  warn_of_strays(folder, catalogue, result);
  if (info->damaged > 0) {
    result.warnings.emplace_back("nothing is pruned while the store has damaged rows");
    return result;
  }
  prune_archives(folder, catalogue, retention, progress, result);
  if (std::erase_if(catalogue, is_missing) > 0) write_catalogue(folder, catalogue);
  return result;
}

Json list_backups(const std::filesystem::path& folder) {
  constexpr std::array kStates{"present", "missing", "changed"};
  const Catalogue catalogue = read_catalogue(folder);
  if (catalogue.empty())
    fail(Exit::failed, "no backups are listed in " + folder.string() +
                           "; name a folder that `store backup` wrote to");
  Json listed = catalogue_json(catalogue);
  for (std::size_t i = 0; i < catalogue.size(); ++i)
    listed["archives"][i]["state"] =
        kStates.at(static_cast<std::size_t>(archive_state(folder, catalogue[i])));
  return listed;
}

}  // namespace shardbusctl

#include "store/backup/backup.hpp"

#include "base/model/subscription.hpp"
#include "shardbus/databases.hpp"
#include "store/backup/archive.hpp"
#include "store/backup/retention.hpp"
#include "store/custody.hpp"
#include "store/databases/routed.hpp"
#include "store/older_moves.hpp"

namespace shardbus::store::backup {
namespace {

using Layouts = std::map<std::string, std::string>;

Layouts read_layouts(const Snapshot& snapshot, const std::string& cluster) {
  Layouts layouts;
  for (const SnapshotPart& part : snapshot.parts) {
    if (part.database->restoring()) refuse_unfinished_restore(part.database->describe().location);
    part.database->read({Table::types}, [&](const Row& row) {
      std::string& layout = layouts[std::string(row.type)];
      if (layout.empty()) layout = row.texts[0];
    });
  }
  // Such an archive would hide a forgotten option until the day it is needed.
  if (layouts.empty()) {
    fail(Errc::config_mismatch, snapshot.parts.front().database->describe().location +
                                    " has no data of cluster '" + cluster +
                                    "'; check the URL and the cluster's name (--cluster)");
  }
  return layouts;
}

// An archive has no traces, so it dates them as a start would. Only a cluster with a directory can
// have any, and its databases are all PostgreSQL.
Lapses read_lapses(const Snapshot& snapshot, const Layouts& layouts) {
  Lapses lapses;
  if (snapshot.whereabouts.version == 0) return lapses;
  const auto reader = [&snapshot](std::size_t index) -> OlderMoveReader& {
    return dynamic_cast<OlderMoveReader&>(*snapshot.parts[index].database);
  };
  const std::uint64_t floor = reader(0).epoch_floor();
  for (const auto& [type, layout] : layouts) {
    const auto listed = snapshot.whereabouts.homes.find(type);
    const std::vector<std::uint32_t> homes =
        listed == snapshot.whereabouts.homes.end() ? std::vector{0U} : listed->second;
    for (const std::uint32_t home : std::set(homes.begin(), homes.end())) {
      const OlderMoves moves = reader(home).older_moves(type, home != 0, roots_in(homes, home));
      lapses.raise(type, moves.lapse_at(floor));
    }
  }
  return lapses;
}

// Only subscriptions need one.
void add_receipt(const Snapshot& snapshot, const std::string& cluster, Layouts& layouts) {
  if (!layouts.contains(kRegistryType)) return;
  const Lapses lapses = read_lapses(snapshot, layouts);
  const SnapshotPart& first = snapshot.parts.front();
  std::string& receipt = layouts[kReceiptType];
  receipt = receipt_for_archive(
      receipt,
      {first.database->describe().identity, cluster, snapshot.whereabouts.older_tool_version},
      first.time_ms, lapses);
}

bool has_views(const Snapshot& snapshot, const Layouts& layouts) {
  bool found = false;
  for (const SnapshotPart& part : snapshot.parts) {
    for (const auto& [type, layout] : layouts) {
      part.database->read({Table::views, type, {}, false}, [&](const Row&) { found = true; });
      if (found) return true;
    }
  }
  return false;
}

// Of the leases and maps of several databases, a restore keeps the highest. Dead letters never
// move.
void copy_table(const Snapshot& snapshot, std::size_t index, const Selection& selection,
                ArchiveWriter& archive) {
  const SnapshotPart& part = snapshot.parts[index];
  const bool letters = selection.table == Table::dead_letters;
  const bool moves = snapshot.parts.size() > 1 && has_id(selection.table) && !letters;
  part.database->read(selection, [&](Row row) {
    if (moves && snapshot.whereabouts.home(row) != index) return;
    if (letters && index > 0) row.numbers[0] = 0;
    shift_retention(row, snapshot.parts.front().time_ms - part.time_ms);
    archive.add(row);
  });
}

Whereabouts locate_databases(const StoreOptions& options, const std::string& cluster) {
  Directory directory = read_directory(options.url, cluster).value();
  if (directory.databases.size() > 1) {
    directory = databases::locate_shards(options, cluster);
    directory.databases.front().url = options.url;
  }
  Whereabouts whereabouts{.version = directory.version, .homes = directory.types};
  whereabouts.settings.confined = directory.confined;
  if (directory.version != 0)
    whereabouts.older_tool_version = databases::read_older_tool_version(options, cluster);
  std::vector<std::uint32_t> positions;  // in the snapshot, by number
  for (const Database& database : directory.databases) {
    positions.push_back(static_cast<std::uint32_t>(whereabouts.urls.size()));
    if (database.removed()) continue;
    whereabouts.urls.push_back(database.url);
    whereabouts.identities.push_back(database.identity);
    whereabouts.settings.databases.push_back(database);
  }
  for (auto& [type, homes] : whereabouts.homes) {
    for (std::uint32_t& home : homes) home = positions[home];
  }
  return whereabouts;
}

template <class Target>
Result<BackupInfo> back_up_to(const Target& target, const StoreOptions& options,
                              const std::string& cluster, const BackupProgress& progress) {
  try {
    BlockWriter file(target, progress);
    const auto locate = [&] { return locate_databases(options, cluster); };
    if (read_directory(options.url, cluster).value().databases.size() > 1)
      databases::require_pairings(options, cluster);
    return write_backup(options, cluster, locate, file);
  } catch (const ResultError& error) {
    if (error.status().code() != Errc::unknown_outcome) return error.status();
    return Status(Errc::store_unavailable, error.status().text());
  }
}

}  // namespace

BackupInfo write_backup(const StoreOptions& options, const std::string& cluster,
                        const Locate& locate, BlockWriter& file) {
  const Snapshot snapshot = take_snapshot(options, cluster, locate);
  Layouts layouts = read_layouts(snapshot, cluster);
  add_receipt(snapshot, cluster, layouts);
  BackupInfo info{.cluster = cluster, .time_ms = snapshot.parts.front().time_ms};
  for (const SnapshotPart& part : snapshot.parts)
    info.databases.push_back(part.database->describe().location);
  if (has_views(snapshot, layouts)) info.format = kViewsFormat;
  ArchiveWriter archive(file, std::move(info), snapshot.whereabouts.settings);
  for (const auto& [type, layout] : layouts) archive.add({.type = type, .texts = {layout}});
  for (const Table table : kTables) {
    if (table == Table::types) continue;
    for (std::size_t index = 0; index < snapshot.parts.size(); ++index) {
      for (const auto& [type, layout] : layouts)
        copy_table(snapshot, index, {table, type}, archive);
    }
  }
  return archive.finish();
}

}  // namespace shardbus::store::backup

namespace shardbus {

Result<BackupInfo> backup_store(const StoreOptions& options, const std::string& cluster,
                                const std::string& path, const BackupProgress& progress) {
  return store::backup::back_up_to(path, options, cluster, progress);
}

Result<BackupInfo> stream_backup(const StoreOptions& options, const std::string& cluster,
                                 int descriptor, const BackupProgress& progress) {
  return store::backup::back_up_to(descriptor, options, cluster, progress);
}

Result<store::Directory> read_backup_settings(const std::string& path) {
  try {
    const BackupProgress silent;
    store::backup::BlockReader file(path, silent);
    return store::backup::read_settings(file);
  } catch (const ResultError& error) {
    return error.status();
  }
}

Result<BackupInfo> verify_backup(const std::string& path, const BackupProgress& progress) {
  try {
    store::backup::BlockReader file(path, progress);
    return store::backup::read_archive(file, {});
  } catch (const ResultError& error) {
    return error.status();
  }
}

}  // namespace shardbus

#include "base/model/subscription.hpp"
#include "shardbus/databases.hpp"
#include "store/backup/archive.hpp"
#include "store/backup/retention.hpp"
#include "store/backup/share.hpp"
#include "store/custody.hpp"
#include "store/databases/routed.hpp"

namespace shardbus::store::backup {
namespace {

void require_empty(RowDatabase& target, const std::string& cluster) {
  std::string found;
  target.read({Table::types}, [&found](const Row& row) {
    // A reserved type, such as that of the releases, would mean nothing to the operator.
    if (found.empty()) found = "data";
    if (!row.type.starts_with('$')) found = "the type " + std::string(row.type);
  });
  if (found.empty()) return;
  fail(Errc::config_mismatch, target.describe().location + " is not empty: cluster '" + cluster +
                                  "' has " + found + " there; restore into a new file or database");
}

// Opening for writing creates or migrates the schema, which a refused target must be spared.
void look_before_writing(const StoreOptions& options, const std::string& cluster) {
  const auto target = open_rows(options, cluster, StoreAccess::read_only);
  if (!target && target.error().code() == Errc::store_unavailable) return;  // perhaps it is new
  target.value()->begin_read();
  require_empty(**target, cluster);
  // Nodes refuse a database that was added to a cluster, even while it is empty.
  const auto directory = read_directory(options.url, cluster);
  if (!directory && directory.error().code() == Errc::config_mismatch)
    throw ResultError(directory.error());
}

// The cluster may have gone on granting leases after the backup, but less often than once a
// millisecond for each shard. So epochs advance by the backup's age, also for shards that had none.
void load_row(const RowDatabase::Sink& write, Row row, std::int64_t age_ms) {
  const std::int64_t skipped = std::max<std::int64_t>(age_ms, 1);
  if (row.table == Table::leases)
    row.numbers[1] = std::min(row.numbers[1], INT64_MAX - skipped) + skipped;
  // The time in the archive is no lag of a receiver, or an old one would cost it its events.
  if (row.table == Table::reminders) row.numbers[1] = postponed_mark(row.numbers[1], age_ms);
  write(row);
  if (row.table != Table::types) return;
  const std::uint32_t shards = any_shard_count(row.texts[0]);
  for (std::uint32_t shard = 0; shard < shards; ++shard) {
    write({.table = Table::leases, .type = row.type, .numbers = {shard, skipped}});
  }
}

void load_rows(BlockReader& file, const BackupInfo& verified, std::int64_t age_ms,
               const RowDatabase::Sink& write) {
  const BackupInfo loaded =
      read_archive(file, [&](const Row& row) { load_row(write, row, age_ms); });
  if (loaded.time_ms != verified.time_ms || loaded.shards != verified.shards) {
    file.damaged("it changed during the restore");
  }
}

// The mark comes before each look at the target: its lock orders restores that run together.
void mark_target(RowDatabase& target, const std::string& cluster) {
  target.begin_write();
  target.set_restoring(true);
  require_empty(target, cluster);
  target.commit();
}

void load_archive(BlockReader& file, const BackupInfo& verified, RowDatabase& target,
                  const Holder& holder) {
  const std::int64_t now_ms = target.begin_write();
  const std::int64_t age_ms = now_ms - std::max<std::int64_t>(verified.time_ms, 0);
  target.set_restoring(false);
  require_empty(target, std::string(holder.cluster));
  load_rows(file, verified, age_ms, [&](Row row) {
    std::string receipt;
    if (row.table == Table::types && row.type == kReceiptType) {
      receipt = receipt_from_archive(row.texts[0], verified.time_ms, holder);
      row.texts[0] = receipt;
    }
    shift_retention(row, age_ms);
    target.write(row);
  });
}

bool belongs_to(const Directory& directory, std::uint32_t number, const Row& row) {
  const auto listed = directory.types.find(row.type);
  if (row.table == Table::dead_letters) {
    // Letters never move, but an archive tells only whether one was in the first database.
    if (number == 0 || row.numbers[0] != 0) return number == 0 && row.numbers[0] != 0;
    const std::uint32_t home = directory.home_of(row.type, row.id);
    return home == number || home == 0;
  }
  if (listed == directory.types.end()) return number == 0;
  if (row.table == Table::types) return false;  // The directory has the present layout.
  const auto shard = static_cast<std::uint32_t>(row.numbers[0]);
  if (!has_id(row.table)) return number == 0 || directory.home(row.type, shard) == number;
  if (row.table == Table::remembered)
    return listed->second[root_of(shard) % listed->second.size()] == number;
  return directory.home_of(row.type, row.id) == number;
}

}  // namespace

std::optional<Lapses> load_share(BlockReader& file, const BackupInfo& verified,
                                 const Directory& directory, std::uint32_t number,
                                 RowDatabase& target) {
  const std::int64_t age_ms = target.begin_write() - std::max<std::int64_t>(verified.time_ms, 0);
  bool has_subscriptions = false;
  std::optional<Lapses> lapses;
  const auto write = [&](Row row) {
    has_subscriptions |= row.type == kRegistryType;
    if (row.table == Table::types && row.type == kReceiptType)
      lapses = lapses_of_archive(row.texts[0], verified.time_ms);
    if (!belongs_to(directory, number, row)) return;
    // A receiver elsewhere has gone on forgetting operation ids, so its messages must age too.
    if (row.table != Table::outbox || directory.home_of(row.texts[1], row.texts[2]) == number)
      shift_retention(row, age_ms);
    target.write(row);
  };
  for (const auto& [type, homes] : directory.types) {
    const std::string layout = std::to_string(homes.size()) + " shards";
    const Row row{.type = type, .texts = {layout}};
    target.write(row);
    load_row(write, row, age_ms);
  }
  load_rows(file, verified, age_ms, write);
  target.commit();
  return has_subscriptions ? lapses : Lapses();
}

}  // namespace shardbus::store::backup

namespace shardbus {

Result<BackupInfo> restore_store(const std::string& path, const StoreOptions& options,
                                 const std::string& cluster, const BackupProgress& progress) {
  namespace backup = store::backup;
  enum class Stage : std::uint8_t { checking, loading, committing } stage = Stage::checking;
  try {
    check_store_url(options.url).check();
    backup::BlockReader file(path, progress);
    BackupInfo info = backup::read_archive(file, {});
    if (!cluster.empty()) info.cluster = cluster;
    backup::look_before_writing(options, info.cluster);
    const auto target = store::open_rows(options, info.cluster, StoreAccess::read_write);
    backup::mark_target(*target.value(), info.cluster);
    stage = Stage::loading;
    store::databases::restore_settings(options, info.cluster, backup::read_settings(file));
    const std::uint64_t older = store::databases::read_older_tool_version(options, info.cluster);
    backup::load_archive(file, info, **target,
                         {(*target)->describe().identity, info.cluster, older});
    stage = Stage::committing;
    (*target)->commit();
    return info;
  } catch (const ResultError& error) {
    const Errc code = error.status().code();
    const std::string& text = error.status().text();
    if (code == Errc::unknown_outcome && stage == Stage::committing) {
      return Status(code,
                    text + "; restore again, which is refused as not empty if this one succeeded");
    }
    const bool marked = stage != Stage::checking && code != Errc::config_mismatch;
    return Status(
        code == Errc::unknown_outcome ? Errc::store_unavailable : code,
        marked
            ? text +
                  "; nothing was restored, and nodes refuse the database until a restore succeeds"
            : text);
  }
}

}  // namespace shardbus

// The steps of restore_database, in an order that lets the command be repeated after any of them.
#include "store/backup/archive.hpp"
#include "store/backup/share.hpp"
#include "store/databases/pools.hpp"
#include "store/databases/replacement.hpp"
#include "store/databases/routed.hpp"
#include "store/databases/settings.hpp"
#include "store/databases/survivors.hpp"
#include "store/postgresql/hosts.hpp"
#include "store/postgresql/schema.hpp"
#include "store/url.hpp"

namespace shardbus::store::databases {
namespace {

void check_lost_database(const LostDatabase& lost) {
  if (lost.name == "first" && !lost.url.empty())
    fail(Errc::invalid_argument, "'first' is restored into --store; leave out --into");
  if (lost.name != "first" && !lost.survivors.empty())
    fail(Errc::invalid_argument, "--survivor is only for --database first; leave it out");
  if (!lost.url.empty()) require_no_password(lost.url);
  for (const std::string& url : lost.survivors) require_no_password(url);
}

void require_lost(Database database, const DriverOptions& first) {
  // The directory hides a password in the first database's URL, so the password file must give it.
  if (const std::size_t at = database.url.find(":***@"); at != std::string::npos)
    database.url.erase(at, 4);
  if (has_password(database.url)) return;  // The hidden rest of the URL may name the host.
  const DriverOptions options = options_for(database, first);
  try {
    DirectLink link(options);
    if (link.identity() != database.identity || link.directory().version == 0) return;
  } catch (const ResultError& error) {
    const Errc code = error.status().code();
    // A server that is full, starting or read-only is not lost.
    const bool unavailable = code == Errc::store_unavailable || code == Errc::unknown_outcome;
    if (unavailable && postgresql::Hosts(options).all_absent()) return;
    fail(code, "cannot tell whether database '" + database.name + "' is lost: " +
                   error.status().text() + "; stop that server, or add it to the password file");
  }
  fail(Errc::config_mismatch, "database '" + database.name + "' is not lost: " + database.url +
                                  " answers and is not empty; to give up its data, drop it first");
}

std::string new_identity(Connection& db) {
  Rows row = db.query("SELECT replace(gen_random_uuid()::text, '-', '')");
  row.next();
  return row.bytes(0);
}

enum class RestoreStage : std::uint8_t { checking, loading, publishing };

class Restoration {
 public:
  Restoration(backup::BlockReader& file, const BackupInfo& info, DriverOptions first,
              RestoreStage& stage)
      : file_(file), info_(info), first_(std::move(first)), stage_(stage) {}

  // It keeps its identity, by which running nodes and the other databases know the cluster.
  void restore_first(std::vector<std::string> urls) {
    const bool given = !urls.empty();
    if (!given && !info_.databases.empty())
      urls.assign(info_.databases.begin() + 1, info_.databases.end());
    Survivors survivors(first_, urls, given);
    const Database& lost = survivors.databases().front();
    Replacement target(first_, lost.identity);
    if (lost.url != first_.location) require_lost(lost, first_);
    survivors.require_orphaned();
    const DirectoryRecord directory = survivors.rebuild_directory();
    target.prepare();
    survivors.keep_copy(directory);
    fill(target, first_, directory, 0);
  }

  // It gets a new identity, so that nodes refuse the lost one if that ever returns.
  void restore_added(const std::string& name, const std::string& url) {
    Fleet fleet(first_);
    const std::uint32_t number = database_named(fleet.directory(), name);
    Database& database = fleet.directory().databases[number];
    require_lost(database, first_);
    if (!url.empty()) database.url = redact_store_url(url);
    database.identity = new_identity(fleet.at(0));
    const DriverOptions options = options_for(database, first_);
    Replacement target(options, database.identity);
    settle_moves(fleet, number);
    target.prepare();
    fleet.save();
    copy_directory_to_all(fleet);
    fill(target, options, fleet.directory(), number);
  }

 private:
  void fill(Replacement& target, const DriverOptions& options, const DirectoryRecord& directory,
            std::uint32_t number) {
    stage_ = RestoreStage::loading;
    const std::optional<Lapses> lapses =
        backup::load_share(file_, info_, directory, number, *open_postgresql_rows(options));
    stage_ = RestoreStage::publishing;
    target.publish(directory, number, lapses);
  }

  backup::BlockReader& file_;
  const BackupInfo& info_;
  DriverOptions first_;
  RestoreStage& stage_;
};

Status restore_failure(const Status& error, RestoreStage stage) {
  const bool unknown = error.code() == Errc::unknown_outcome;
  std::string text = error.text();
  if (unknown && stage == RestoreStage::publishing) {
    return {error.code(),
            text + "; restore again, which is refused as not empty if this one succeeded"};
  }
  if (stage != RestoreStage::checking)
    text += "; nodes refuse the database until a restore succeeds, so repeat the command";
  return {unknown ? Errc::store_unavailable : error.code(), text};
}

}  // namespace

std::uint64_t read_older_tool_version(const StoreOptions& first, const std::string& cluster) {
  if (parse_store_url(first.url).driver != Driver::postgresql) return 0;
  DriverOptions options = options_for_first(first, cluster);
  options.read_only = true;
  return DirectLink(options, Work::lookups).directory().older_tool_version;
}

void restore_settings(const StoreOptions& target, const std::string& cluster,
                      const Directory& saved) {
  if (saved.databases.empty() || parse_store_url(target.url).driver != Driver::postgresql) return;
  const DriverOptions options = options_for_first(target, cluster);
  const auto db = postgresql::Hosts(options).connect_to_newest().connection;
  const std::string identity = postgresql::prepare_database(*db, options, {});
  DirectoryRecord directory = load_directory(*db, cluster);
  if (directory.databases.empty())
    directory.databases.push_back({"first", options.location, identity});
  // What an operator has set on the target describes that server better.
  Database& first = directory.databases.front();
  DatabaseChange change;
  if (first.tags.empty()) change.tag = saved.databases.front().tags;
  if (first.connections == 0) change.connections = saved.databases.front().connections;
  change_database(first, change);
  directory.confined = saved.confined;
  store_directory(*db, cluster, directory);
}

}  // namespace shardbus::store::databases

namespace shardbus {

Result<BackupInfo> restore_database(const std::string& path, const StoreOptions& options,
                                    const LostDatabase& lost, const std::string& cluster,
                                    const BackupProgress& progress) {
  namespace databases = store::databases;
  auto stage = databases::RestoreStage::checking;
  try {
    databases::check_lost_database(lost);
    store::DriverOptions first = databases::options_for({"first", options.url}, {});
    store::backup::BlockReader file(path, progress);
    BackupInfo info = store::backup::read_archive(file, {});
    if (!cluster.empty()) info.cluster = cluster;
    first.cluster = info.cluster;
    first.timeout = options.timeout;
    databases::Restoration restoration(file, info, std::move(first), stage);
    lost.name == "first" ? restoration.restore_first(lost.survivors)
                         : restoration.restore_added(lost.name, lost.url);
    return info;
  } catch (const ResultError& error) {
    return databases::restore_failure(error.status(), stage);
  }
}

}  // namespace shardbus

// The commands that change the directory. Each records its intent there before it touches a shard.
#include <thread>

#include "store/databases/homes.hpp"
#include "store/databases/pairing.hpp"
#include "store/databases/removal.hpp"
#include "store/databases/routed.hpp"
#include "store/databases/settings.hpp"
#include "store/databases/survivors.hpp"
#include "store/databases/transfer.hpp"
#include "store/url.hpp"
#include "wire/enqueue_codec.hpp"

namespace shardbus::store::databases {
namespace {

using Progress = DatabaseAdmin::Progress;

constexpr const char* kMoveFirst = "first move the shards away and use --drop-source";

[[noreturn]] void refuse_command(const std::string& why) {
  fail(Errc::invalid_argument, why);
}

void check_new_database(const std::string& name, const std::string& url) {
  constexpr std::string_view kAllowed = "abcdefghijklmnopqrstuvwxyz0123456789-_";
  if (name.empty() || name.size() > 32 || name.find_first_not_of(kAllowed) != std::string::npos) {
    refuse_command("'" + redact_store_url(name) +
                   "' is no name for a database; use 1 to 32 of a-z, 0-9, - and _");
  }
  require_no_password(url);
}

// A directory under a mistyped name would be used by no node.
void require_known_cluster(Connection& db, const std::string& cluster) {
  Rows other = db.query(
      "SELECT cluster FROM shardbus.types "
      "WHERE NOT EXISTS (SELECT FROM shardbus.types WHERE cluster = $1) LIMIT 1",
      {cluster});
  if (!other.next()) return;
  refuse_command("the first database has data of cluster '" + other.bytes(0) + "' but none of '" +
                 cluster + "'; check --cluster, or start a node with a durable type first");
}

void require_unused(Connection& db, const Directory& directory, const Database& database,
                    const std::string& cluster) {
  for (const Database& other : directory.databases) {
    if (other.identity == database.identity)
      refuse_command(database.url + " is already in the directory, as '" + other.name + "'");
  }
  const DirectoryRecord own = load_directory(db, cluster);
  const bool foreign =
      own.version != 0 && own.databases[0].identity != directory.databases[0].identity;
  if (foreign || db.query("SELECT FROM shardbus.types WHERE cluster = $1", {cluster}).next())
    refuse_command(database.url + " already has data of cluster '" + cluster +
                   "'; use an empty one, or drop its schema if no cluster needs it");
}

// The databases of the type's shards, for a type that the directory may not list yet.
std::vector<std::uint32_t> homes_of_type(Fleet& fleet, const std::string& type) {
  const Directory& directory = fleet.directory();
  if (const auto listed = directory.types.find(type); listed != directory.types.end())
    return listed->second;
  if (type == wire::kEnqueue)
    refuse_command("stored tells stay in the first database; move their receivers instead");
  const Survey found = survey(fleet.at(0), fleet.cluster(), type);
  if (found.layout.empty() || type.starts_with('$')) {
    refuse_command("cluster '" + fleet.cluster() + "' has no durable type '" + type +
                   "'; only types with persistence can move, once a node has leased them");
  }
  if (found.shard_count == 0) {
    refuse_command("type " + type + " has " + found.layout +
                   ", and only nodes know that partitioner; it must stay in the first database");
  }
  return std::vector<std::uint32_t>(found.shard_count);
}

// `listed` and `homes` differ after a move that a failover has forgotten. Its repeat copies
// nothing, and lets its source be dropped. A move to a third database would strand that copy.
std::map<std::uint32_t, std::uint32_t> sources_of(const Directory& directory,
                                                  const std::vector<std::uint32_t>& roots,
                                                  const std::vector<std::uint32_t>& listed,
                                                  const std::vector<std::uint32_t>& homes,
                                                  std::uint32_t to) {
  std::map<std::uint32_t, std::uint32_t> sources;
  for (const std::uint32_t root : roots) {
    if (homes[root] != listed[root] && homes[root] != to && listed[root] != to) {
      refuse_command("the directory has lost the move of shard " + std::to_string(root) + " to '" +
                     directory.databases[homes[root]].name + "'; repeat that move first");
    }
    const std::uint32_t from = homes[root] != to ? homes[root] : listed[root];
    if (from != to) sources[root] = from;
  }
  return sources;
}

Move& move_on_record(Directory& directory, const std::string& type) {
  const auto found = directory.moves.find(type);
  if (found == directory.moves.end())
    refuse_command("no move of '" + type + "' is on record; start one with --to");
  return found->second;
}

std::set<std::uint32_t> databases_of(const Move& move) {
  std::set<std::uint32_t> databases{move.to};
  for (const auto& [root, from] : move.from) databases.insert(from);
  return databases;
}

// A database without shards of the type has no changes to note, so it may be down or replaced.
void stop_logging(Fleet& fleet, std::uint32_t database, const std::string& type) {
  try {
    ChangeLog::stop(fleet.at(database), survey(fleet.at(database), fleet.cluster(), type).type);
  } catch (const ResultError&) {
    if (std::ranges::count(fleet.directory().types.at(type), database) > 0) throw;
  }
}

void keep_newest_map(Connection& first, const Survey& found) {
  first.query(
      "INSERT INTO shardbus.partitions AS p SELECT type, layout, $3::bigint, version, map "
      "FROM shardbus.partitions WHERE type = $1::bigint AND layout = $2 "
      "ORDER BY version DESC LIMIT 1 ON CONFLICT (type, layout, root) DO UPDATE "
      "SET version = excluded.version, map = excluded.map WHERE p.version < excluded.version",
      {found.type, found.layout, kMapCopyRoot});
}

// Waits until no node can be reading the copies under a lease that it got from this database.
void drop_copies(Connection& db, const Survey& found, const Leg& leg, Pacer& pacer) {
  std::int64_t quiet_ms = 0;
  for (const std::uint32_t root : leg.roots)
    quiet_ms = std::max(quiet_ms, found.away.at(root).quiet_ms);
  pacer.enter(MoveProgress::Stage::dropping);
  while (db.query("SELECT WHERE shardbus.now_ms() < $1::bigint", {quiet_ms}).next())
    std::this_thread::sleep_for(milliseconds(100));
  if (leg.from == 0 && leg.shard_count <= kMapCopyRoot) keep_newest_map(db, found);
  Side side(db, found.type);
  sweep(side, leg, pacer, true);
  db.query(
      "UPDATE shardbus.away SET kept = false WHERE type = $1::bigint "
      "AND (root = ANY ($2::text::bigint[]) OR root >= $3::bigint)",
      {found.type, postgresql::sql_array_of(leg.roots), leg.shard_count});
}

class Admin final : public DatabaseAdmin {
 public:
  explicit Admin(DriverOptions options) : options_(std::move(options)) {}

  Directory directory() override {
    Fleet fleet(options_with(true), Work::lookups);
    for (const auto& [type, move] : fleet.directory().moves) trace_move(fleet, type);
    return static_cast<const Directory&>(fleet.directory());
  }

  void add(const std::string& name, const std::string& url) override {
    check_new_database(name, url);
    Fleet fleet(options_);
    if (fleet.directory().version == 0) require_known_cluster(fleet.at(0), fleet.cluster());
    std::vector<Database>& databases = fleet.directory().databases;
    const auto known = std::ranges::find(databases, name, &Database::name);
    if (known == databases.begin())
      refuse_command("'" + name + "' is the database of --store; choose another name");
    if (known == databases.end() && databases.size() == kDatabasesMax)
      refuse_command(
          "the directory is full: a cluster has at most 64 databases, counting removed ones");
    Database database{name, redact_store_url(url)};
    Connection& db = fleet.examine(database);
    if (known == databases.end()) {
      require_unused(db, fleet.directory(), database, fleet.cluster());
      PairingCheck(fleet.at(0), db, database, options_).require();
      databases.push_back(database);
      mark_as_added(db, fleet.cluster(), fleet.directory());
    } else if (known->identity == database.identity) {
      PairingCheck(fleet.at(0), db, database, options_).require();
      known->url = database.url;
    } else {
      refuse_command("'" + name + "' already names another database, added as " + known->url +
                     "; choose another name, or if it is lost, use `store restore --database` or "
                     "`store remove --lost`");
    }
    fleet.save();
    copy_directory_to_all(fleet);
  }

  void move(const std::string& type, const std::vector<std::uint32_t>& shards,
            const std::string& to, const MoveOptions& options, const Progress& progress) override {
    auto fleet = begin(options);
    Directory& directory = fleet->directory();
    if (const auto last = directory.moves.find(type); last != directory.moves.end()) {
      refuse_command(last->second.finished()
                         ? "the last move of " + type +
                               " has kept its source; use --drop-source first"
                         : "a move of " + type + " is unfinished; use --resume or --rollback");
    }
    Move move{MovePhase::moving, database_named(directory, to), {}, options.cause, unix_now_ms()};
    const std::vector<std::uint32_t> listed = homes_of_type(*fleet, type);
    const std::vector<std::uint32_t> roots = shards.empty() ? roots_below(listed.size()) : shards;
    for (const std::uint32_t root : roots) {
      if (root < listed.size()) continue;
      refuse_command("shard " + std::to_string(root) + " is not among 0 to " +
                     std::to_string(listed.size() - 1) +
                     "; a split-off shard moves with its original");
    }
    if (directory.types.contains(type)) follow_shards(*fleet, type, roots).require_homes();
    const std::vector<std::uint32_t> homes = homes_of_type(*fleet, type);
    move.from = sources_of(directory, roots, listed, homes, move.to);
    if (move.from.empty()) refuse_command("these shards are already in database '" + to + "'");
    for (const std::uint32_t database : databases_of(move)) fleet->at(database);
    const Directory before = directory;
    directory.types[type] = homes;
    directory.moves[type] = move;
    require_confinement(directory, before, type,
                        "choose another, or change that with `store confine`");
    carry_out(std::move(fleet), type, options, progress);
  }

  void resume(const std::string& type, const MoveOptions& options,
              const Progress& progress) override {
    auto fleet = begin(options);
    if (move_on_record(fleet->directory(), type).finished()) return;
    trace_move(*fleet, type);
    carry_out(std::move(fleet), type, options, progress);
  }

  void roll_back(const std::string& type, const MoveOptions& options,
                 const Progress& progress) override {
    auto fleet = begin(options);
    Move& move = move_on_record(fleet->directory(), type);
    if (move.phase == MovePhase::rolled_back) return;
    if (move.finished()) follow_shards(*fleet, type, roots_of(move)).require_homes();
    trace_move(*fleet, type);
    for (const auto& [root, from] : move.from) {
      const std::uint32_t home = fleet->directory().home(type, root);
      if (!move.finished() || home == from || home == move.to) continue;
      refuse_command("shard " + std::to_string(root) + " has since moved to '" +
                     fleet->directory().databases[home].name +
                     "', which the directory has lost; use --drop-source, and then --to");
    }
    move.phase = MovePhase::rolling_back;
    // A rollback that cannot begin must not be on record, or the move could never be dropped.
    for (const Leg& leg : remaining_legs(fleet->directory(), type)) {
      fleet->at(leg.from);
      fleet->at(leg.to);
    }
    carry_out(std::move(fleet), type, options, progress);
  }

  void drop(const std::string& type, const MoveOptions& options, const Progress& progress) override;

  void remove(const std::string& name, bool lost) override {
    Fleet fleet(options_);
    remove_database(fleet, database_named(fleet.directory(), name), lost);
    copy_directory_to_all(fleet);
  }

  void configure(const std::string& name, const DatabaseChange& change) override {
    Fleet fleet(options_);
    Directory& directory = fleet.directory();
    const Directory before = directory;
    if (directory.version == 0) require_known_cluster(fleet.at(0), fleet.cluster());
    change_database(directory.databases[database_named(directory, name)], change);
    for (const auto& [type, tags] : directory.confined)
      require_confinement(directory, before, type, kMoveFirst);
    if (directory != before) fleet.save();
    copy_directory_to_all(fleet);
  }

  void confine(const std::string& type, const Tags& tags) override {
    check_tags(tags);
    Fleet fleet(options_);
    Directory& directory = fleet.directory();
    const Directory before = directory;
    if (directory.confined.erase(type) == 0) homes_of_type(fleet, type);  // refuses a typo
    if (!tags.empty()) directory.confined[type] = tags;
    require_confinement(directory, before, type, kMoveFirst);
    if (directory != before) fleet.save();
    copy_directory_to_all(fleet);
  }

 private:
  [[nodiscard]] DriverOptions options_with(bool read_only) const {
    DriverOptions options = options_;
    options.read_only = read_only;
    return options;
  }

  [[nodiscard]] std::unique_ptr<Fleet> begin(const MoveOptions& options) const {
    if (options.batch < 2 || options.batch > 50'000)
      refuse_command("the batch is " + std::to_string(options.batch) + " rows; use 2 to 50000");
    if (options.rest < milliseconds(0) || options.rest > std::chrono::minutes(1))
      refuse_command("the rest is " + std::to_string(options.rest.count()) + " ms; use 0 to 60000");
    auto fleet = std::make_unique<Fleet>(options_with(options.dry_run));
    if (options.version && *options.version != fleet->directory().version)
      fail(Errc::config_mismatch, "another command changed the directory of databases");
    recover_lost_moves(*fleet);
    return fleet;
  }

  static Pacer pacer_for(Fleet& fleet, const Leg& leg, const MoveOptions& options,
                         const Progress& progress) {
    const std::vector<Database>& databases = fleet.directory().databases;
    return {options,
            progress,
            {.from = databases[leg.from].name,
             .to = leg.to == leg.from ? "" : databases[leg.to].name,
             .shards = static_cast<std::uint32_t>(leg.roots.size())}};
  }

  void carry_out(std::unique_ptr<Fleet> fleet, const std::string& type, const MoveOptions& options,
                 const Progress& progress);
  void transfer(std::unique_ptr<Fleet>& fleet, const Leg& leg, Pacer& pacer);

  DriverOptions options_;
};

void Admin::carry_out(std::unique_ptr<Fleet> fleet, const std::string& type,
                      const MoveOptions& options, const Progress& progress) {
  if (!options.dry_run) {
    for (const Leg& leg : remaining_legs(fleet->directory(), type)) require_one_home(*fleet, leg);
    fleet->save();
  }
  for (const Leg& leg : remaining_legs(fleet->directory(), type)) {
    Pacer pacer = pacer_for(*fleet, leg, options, progress);
    if (options.dry_run) {
      Side side(fleet->at(leg.from), survey(fleet->at(leg.from), fleet->cluster(), type).type);
      sweep(side, leg, pacer, false);
    } else {
      copy_directory(*fleet, {leg.from, leg.to});
      transfer(fleet, leg, pacer);
      for (const std::uint32_t root : leg.roots) fleet->directory().types.at(type)[root] = leg.to;
      fleet->save();
    }
    pacer.enter(MoveProgress::Stage::done);
  }
  if (options.dry_run) return;
  Move& move = fleet->directory().moves.at(type);
  for (const std::uint32_t database : databases_of(move)) stop_logging(*fleet, database, type);
  move.phase = move.phase == MovePhase::moving ? MovePhase::moved : MovePhase::rolled_back;
  fleet->save();
  copy_directory(*fleet, databases_of(move));
}

// The source ends a session that keeps its commits waiting for too long.
void Admin::transfer(std::unique_ptr<Fleet>& fleet, const Leg& leg, Pacer& pacer) {
  constexpr int kAttempts = 3;
  for (int attempt = 1;; ++attempt) {
    {
      Transfer one(*fleet, leg, pacer);
      try {
        return one.run(attempt == kAttempts);
      } catch (const ResultError&) {
        if (!one.frozen() || attempt == kAttempts) throw;
      }
    }
    const std::uint64_t version = fleet->directory().version;
    fleet.reset();
    fleet = std::make_unique<Fleet>(options_);
    if (fleet->directory().version != version)
      fail(Errc::config_mismatch, "another command changed the directory of databases");
    trace_move(*fleet, leg.type);
    if (fleet->directory().home(leg.type, *leg.roots.begin()) == leg.to) return;
  }
}

void Admin::drop(const std::string& type, const MoveOptions& options, const Progress& progress) {
  const auto fleet = begin(options);
  Directory& directory = fleet->directory();
  const Move move = move_on_record(directory, type);
  if (!move.finished())
    refuse_command("the move of " + type + " is unfinished; use --resume or --rollback first");
  follow_shards(*fleet, type, roots_of(move));
  const std::vector<std::uint32_t> homes = directory.types.at(type);
  std::set<std::uint32_t> databases = databases_of(move);
  for (const auto& [root, from] : move.from) databases.insert(homes[root]);
  // Each shard must be where the directory says, before its other copy goes.
  std::map<std::uint32_t, Holding> holdings;
  for (const std::uint32_t database : databases)
    holdings.try_emplace(database, *fleet, database, type);
  for (const auto& [root, from] : move.from) {
    const Holding& home = holdings.at(homes[root]);
    const bool is_lost =
        home.has_lost(root, holdings.at(from)) || home.has_lost(root, holdings.at(move.to));
    if (home.found.type != 0 && !home.found.away.contains(root) && !is_lost) continue;
    fail(Errc::store_corrupt, "database '" + directory.databases[homes[root]].name +
                                  "' lacks shard " + std::to_string(root) +
                                  "; was it restored to an earlier time? Nothing was dropped");
  }
  for (const auto& [database, holding] : holdings) {
    const Survey& found = holding.found;
    Leg leg{type, static_cast<std::uint32_t>(homes.size()), database, database};
    for (const auto& [root, away] : found.away) {
      if (away.kept && root < homes.size() && homes[root] != database) leg.roots.insert(root);
    }
    if (leg.roots.empty()) continue;
    Pacer pacer = pacer_for(*fleet, leg, options, progress);
    Side side(fleet->at(database), found.type);
    options.dry_run ? sweep(side, leg, pacer, false) : drop_copies(side.db, found, leg, pacer);
    pacer.enter(MoveProgress::Stage::done);
  }
  if (options.dry_run) return;
  forget_move(*fleet, type);
  fleet->save();
  copy_directory(*fleet, databases);
}

}  // namespace

std::unique_ptr<DatabaseAdmin> make_admin(DriverOptions options) {
  return std::make_unique<Admin>(std::move(options));
}

}  // namespace shardbus::store::databases

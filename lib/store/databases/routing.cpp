#include "store/databases/routing.hpp"

#include "base/hash.hpp"

namespace shardbus::store::databases {
namespace {

using LeaseSurveys = std::map<std::string, std::pair<Survey, Carried>>;

// Ids that are remembered from before a restart with more shards may have a higher number.
std::uint32_t root_of_key(const EntityKey& key, std::size_t shard_count) {
  const auto count = static_cast<std::uint32_t>(shard_count);
  return key.shard ? root_of(*key.shard) % count : shard_of(key.id, count).value;
}

Relocation relocation_of(const Fence& fence, std::uint32_t database, const Survey& found,
                         const Carried& carried) {
  const auto away = found.away.find(root_of(fence.shard));
  // An attempt that was given up may have left epochs here that mean nothing.
  if (away != found.away.end() && away->second.arriving)
    return {away->second.database, fence.epoch};
  const auto lease = carried.find(fence.shard);
  const bool continues = lease != carried.end() && lease->second.first <= fence.epoch &&
                         fence.epoch < lease->second.second;
  return {away == found.away.end() ? database : away->second.database,
          continues ? lease->second.second : 0};
}

// None once it is finished.
std::set<std::uint32_t> targets_of(const Move& move) {
  if (move.phase == MovePhase::moving) return {move.to};
  std::set<std::uint32_t> targets;
  if (move.phase != MovePhase::rolling_back) return targets;
  for (const auto& [root, from] : move.from) targets.insert(from);
  return targets;
}

}  // namespace

struct Routing::Search {
  std::vector<EntityKey> keys;
  Store::Done<std::vector<std::uint32_t>> done;
  CallKind lane;
  std::vector<std::uint32_t> homes{};  // of the first keys
  std::map<std::pair<std::uint32_t, std::string>, Survey> surveys{};
  std::size_t repeats = 0;
};

void Routing::refresh(Store::Done<bool> done) {
  std::unique_lock lock(mutex_);
  const std::uint64_t known = directory_.version;
  lock.unlock();
  pools_->run<DirectoryRecord>(
      0, CallKind::load,
      [cluster = cluster_, known](Connection& db) { return load_directory(db, cluster, known); },
      [self = shared_from_this(), done = std::move(done)](Result<DirectoryRecord> loaded) mutable {
        if (!loaded) return done(loaded.error());
        self->adopt(std::move(*loaded));
        done(true);
      });
}

void Routing::adopt(DirectoryRecord directory) {
  if (directory.version == 0) return;
  const Description first = pools_->at(0)->describe();
  const std::lock_guard lock(mutex_);
  if (directory.version <= directory_.version) return;
  directory_ = std::move(directory);
  if (directory_.databases.front().identity != first.identity) return;
  places_.clear();
  for (const auto& [type, homes] : directory_.types) {
    for (const std::uint32_t database : homes) places_[type].push_back({database});
  }
  pools_->connect(directory_.databases);
}

void Routing::check_first(const Description& first) const {
  const std::lock_guard lock(mutex_);
  require_first(directory_, first.identity, first.location);
}

void Routing::maintain() {
  {
    // An idle tool with one database makes no calls, which would open its breaker in an outage.
    const std::lock_guard lock(mutex_);
    if (read_only_ && directory_.version == 0 && places_.empty()) return;
  }
  if (!refreshing_.exchange(true))
    refresh([self = shared_from_this()](const Result<bool>&) { self->refreshing_ = false; });
  std::unique_lock lock(mutex_);
  pools_->connect(directory_.databases);
  std::set<std::uint32_t> involved;
  for (const auto& [type, move] : directory_.moves) involved.merge(targets_of(move));
  const std::vector<std::uint64_t> owners = owners_;
  lock.unlock();
  pools_->advance_pairings();
  const auto report = [cluster = cluster_, owners](Connection& db) {
    for (const std::uint64_t owner : owners) {
      db.query(
          "INSERT INTO shardbus.writers VALUES ($1, 0, shardbus.now_ms(), $2, '') "
          "ON CONFLICT (writer, cluster) DO UPDATE SET time_ms = excluded.time_ms",
          {owner, cluster});
    }
    return true;
  };
  for (const std::uint32_t database : involved) {
    if (pools_->at(database)->health().queued < kDatabasesMax)
      pools_->run<bool>(database, CallKind::prune, report, [](const Result<bool>&) {});
  }
}

// A node has a new key each time that it rejoins.
void Routing::announce(std::uint64_t owner) {
  constexpr std::size_t kOwnersMax = 64;
  const std::lock_guard lock(mutex_);
  if (owners_.size() == kOwnersMax) owners_.erase(owners_.begin());
  owners_.push_back(owner);
}

std::vector<Database> Routing::databases() const {
  const std::lock_guard lock(mutex_);
  return directory_.databases;
}

bool Routing::lists(const std::string& type) const {
  const std::lock_guard lock(mutex_);
  return places_.contains(type);
}

std::uint32_t Routing::roots(const std::string& type) const {
  const std::lock_guard lock(mutex_);
  const auto found = places_.find(type);
  return found == places_.end() ? 0 : static_cast<std::uint32_t>(found->second.size());
}

std::uint64_t Routing::older_tool_version() const {
  const std::lock_guard lock(mutex_);
  return directory_.older_tool_version;
}

std::set<std::uint32_t> Routing::move_targets(const std::string& type) const {
  const std::lock_guard lock(mutex_);
  const auto found = directory_.moves.find(type);
  return found == directory_.moves.end() ? std::set<std::uint32_t>() : targets_of(found->second);
}

std::uint32_t Routing::home(const EntityKey& key) const {
  const std::lock_guard lock(mutex_);
  const auto found = places_.find(key.type);
  if (found == places_.end()) return 0;
  return found->second[root_of_key(key, found->second.size())].database;
}

void Routing::learn(std::uint32_t database, const std::string& type, Survey& found) {
  if (found.away.empty() || found.shard_count == 0) return;
  std::set<std::pair<std::uint32_t, std::uint64_t>> arrivals;
  std::unique_lock lock(mutex_);
  std::vector<Place>& places = places_[type];
  if (places.empty()) places.resize(found.shard_count);
  for (auto at = found.away.begin(); at != found.away.end();) {
    const auto [root, away] = *at++;
    if (root >= places.size()) continue;
    Place& place = places[root];
    if (away.arriving && away.ticket == place.ticket && place.database == database) {
      arrivals.emplace(database, away.ticket);
      found.away.erase(root);
    } else if (place.database == database) {
      place = {away.database, away.arriving ? 0 : away.ticket};
      if (!away.arriving) arrivals.emplace(away.database, away.ticket);
    }
  }
  lock.unlock();
  if (read_only_) return;
  // If this fails, the target refuses the shard again, which leads here again.
  for (const auto& arrival : arrivals) {
    pools_->run<bool>(
        arrival.first, CallKind::acquire,
        [cluster = cluster_, type, ticket = arrival.second](Connection& db) {
          admit(db, cluster, type, ticket);
          return true;
        },
        [](const Result<bool>&) {});
  }
}

void Routing::locate(std::vector<EntityKey> keys, Store::Done<std::vector<std::uint32_t>> done,
                     CallKind lane) {
  search(std::make_shared<Search>(Search{std::move(keys), std::move(done), lane}));
}

void Routing::search(const std::shared_ptr<Search>& state) {
  while (state->homes.size() < state->keys.size()) {
    const EntityKey& key = state->keys[state->homes.size()];
    const std::uint32_t database = home(key);
    const auto known = state->surveys.find({database, key.type});
    const bool surveyed = known != state->surveys.end();
    if (key.type.starts_with('$') ||
        (surveyed && (known->second.shard_count == 0 ||
                      !known->second.away.contains(root_of_key(key, known->second.shard_count))))) {
      state->homes.push_back(database);
      continue;
    }
    if (surveyed && ++state->repeats > kDatabasesMax) {
      return state->done(
          Status(Errc::store_unavailable,
                 "no database has a shard of " + key.type +
                     "; if one went back in time, drop it and use `store restore --database`"));
    }
    return pools_->run<Survey>(
        database, state->lane,
        [cluster = cluster_, type = key.type](Connection& db) { return survey(db, cluster, type); },
        [self = shared_from_this(), state, database, type = key.type](Result<Survey> found) {
          if (!found) return state->done(found.error());
          self->learn(database, type, *found);
          state->surveys[{database, type}] = std::move(*found);
          self->search(state);
        });
  }
  state->done(std::move(state->homes));
}

void Routing::follow(std::uint32_t database, std::vector<Fence> fences,
                     Store::Done<std::vector<Relocation>> done) {
  std::set<std::string> types;
  for (const Fence& fence : fences) types.insert(fence.type);
  auto read = [cluster = cluster_, types = std::move(types)](Connection& db) {
    LeaseSurveys all;
    for (const std::string& type : types) all[type] = survey_with_leases(db, cluster, type);
    return all;
  };
  auto answer = [self = shared_from_this(), database, fences = std::move(fences),
                 done = std::move(done)](Result<LeaseSurveys> all) mutable {
    if (!all) return done(all.error());
    for (auto& [type, found] : *all) self->learn(database, type, found.first);
    std::vector<Relocation> relocations;
    relocations.reserve(fences.size());
    for (const Fence& fence : fences) {
      const auto& [found, carried] = all->at(fence.type);
      relocations.push_back(relocation_of(fence, database, found, carried));
    }
    done(std::move(relocations));
  };
  pools_->run<LeaseSurveys>(database, CallKind::load, std::move(read), std::move(answer));
}

}  // namespace shardbus::store::databases

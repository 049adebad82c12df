#include "store/databases/survivors.hpp"

#include <span>

#include "store/databases/pairing.hpp"
#include "store/databases/pools.hpp"

namespace shardbus::store::databases {
namespace {

// A node that saw the lost database give shards away must not admit them once the restore has
// taken them back. The tickets of moves are odd.
void cancel_arrivals(Connection& db, const std::string& cluster, std::uint32_t lost) {
  db.query(
      "UPDATE shardbus.away SET ticket = 2 WHERE arriving AND database = $2 "
      "AND type IN (SELECT type FROM shardbus.types WHERE cluster = $1)",
      {cluster, lost});
}

// An added database has no `away` row for a shard that it never had. So it takes a lease, or a
// directory of any age, to show that the shard once came.
std::set<std::uint32_t> served_roots(Connection& db, std::uint32_t number, const Survey& found,
                                     const Directory& directory, const std::string& type) {
  std::set<std::uint32_t> roots;
  Rows leased = db.query("SELECT shard FROM shardbus.leases WHERE type = $1::bigint", {found.type});
  while (leased.next()) roots.insert(root_of(leased.u32(0)));
  for (std::uint32_t root = 0; root < found.shard_count; ++root) {
    if (number == 0 || directory.home(type, root) == number) roots.insert(root);
  }
  std::erase_if(roots, [&](std::uint32_t root) {
    return root >= found.shard_count || found.away.contains(root);
  });
  return roots;
}

void ask_survivor(Fleet& fleet, std::uint32_t other, std::uint32_t lost) {
  Connection& db = fleet.at(other);
  for (auto& [type, homes] : fleet.directory().types) {
    const Survey found = survey(db, fleet.cluster(), type);
    if (found.shard_count != homes.size()) continue;
    for (const auto& [root, away] : found.away) {
      const bool has_left = root < homes.size() && homes[root] == other && !away.arriving;
      if (has_left && away.database == lost) homes[root] = lost;
    }
    for (const std::uint32_t root : served_roots(db, other, found, fleet.directory(), type)) {
      if (homes[root] == lost) homes[root] = other;
    }
  }
}

std::set<std::uint32_t> all_numbers(Fleet& fleet) {
  std::set<std::uint32_t> numbers;
  for (std::uint32_t number = 0; number < fleet.directory().databases.size(); ++number)
    numbers.insert(number);
  return numbers;
}

// It passes over those that fail.
void for_each_added(Fleet& fleet, const std::set<std::uint32_t>& numbers,
                    const std::function<void(std::uint32_t)>& visit) {
  for (const std::uint32_t number : numbers) {
    if (number == 0 || fleet.directory().databases[number].removed()) continue;
    try {
      fleet.at(number);
      visit(number);
    } catch (const ResultError&) {
      continue;
    }
  }
}

// The copies that release 0.2 wrote all have version 1.
bool is_newer_copy(const Directory& one, const Directory& other) {
  return std::pair(one.databases.size(), one.version) >
         std::pair(other.databases.size(), other.version);
}

}  // namespace

// Commands must work during an outage, and a restore takes the newest copy.
void copy_directory(Fleet& fleet, const std::set<std::uint32_t>& numbers) {
  std::set<std::uint32_t> reached;
  for_each_added(fleet, numbers, [&](std::uint32_t number) { reached.insert(number); });
  if (fleet.is_behind()) fleet.save();
  for_each_added(fleet, reached, [&](std::uint32_t number) {
    mark_as_added(fleet.at(number), fleet.cluster(), fleet.directory());
  });
}

void copy_directory_to_all(Fleet& fleet) {
  copy_directory(fleet, all_numbers(fleet));
}

// Another database may be lost too, and one of them must come first.
void ask_survivors(Fleet& fleet, std::uint32_t lost) {
  if (fleet.directory().types.empty()) return;
  std::set<std::uint32_t> others = all_numbers(fleet);
  others.erase(lost);
  for_each_added(fleet, others, [&](std::uint32_t other) { ask_survivor(fleet, other, lost); });
}

void settle_moves(Fleet& fleet, std::uint32_t lost) {
  Directory& directory = fleet.directory();
  for (const auto& [type, move] : directory.moves) {
    if (move.finished()) continue;
    std::map<std::uint32_t, std::set<std::uint32_t>> served;  // by database
    for (const auto& [root, from] : move.from) {
      if (from != lost && move.to != lost) continue;
      const std::uint32_t other = from == lost ? move.to : from;
      if (!served.contains(other)) {
        Connection& db = fleet.at(other);
        cancel_arrivals(db, fleet.cluster(), lost);
        served[other] = served_roots(db, other, survey(db, fleet.cluster(), type), directory, type);
      }
      directory.types.at(type).at(root) = served[other].contains(root) ? other : lost;
    }
  }
  ask_survivors(fleet, lost);
}

Survivors::Survivors(DriverOptions first, const std::vector<std::string>& urls, bool required)
    : first_(std::move(first)) {
  for (const std::string& url : urls) visit(url, required);
  if (links_.empty()) {
    fail(Errc::config_mismatch,
         "found no other database of cluster '" + first_.cluster + "'" +
             (visited_.empty() ? "" : " (" + visited_.begin()->second + ")") +
             "; name one with --survivor, or leave out --database if none is left");
  }
  for (DirectoryRecord followed; followed != newest_;) {
    followed = newest_;
    for (const Database& one : std::span(followed.databases).subspan(1)) {
      if (!one.removed() && !links_.contains(one.identity)) visit(one.url, false);
    }
  }
  for (std::uint32_t number = 1; number < databases().size(); ++number) {
    Database& one = newest_.databases[number];
    if (one.removed()) continue;
    const auto link = links_.find(one.identity);
    if (link == links_.end()) {
      fail(Errc::store_unavailable,
           "database '" + one.name + "' must say which shards it has (" + visited_[one.url] +
               "); bring it back, give its URL with --survivor, or restore without --database");
    }
    if (required) one.url = link->second->options().location;
    link->second->lock_out_others();
    numbers_.insert(number);
  }
}

void Survivors::require_orphaned() {
  for (const std::uint32_t number : numbers_)
    require_first_lost(at(number), databases()[number], databases().front().identity, first_);
}

void Survivors::visit(const std::string& url, bool required) {
  if (!visited_.emplace(url, url + " is another database").second) return;
  std::unique_ptr<DirectLink> link;
  DirectoryRecord copy;
  try {
    link = std::make_unique<DirectLink>(options_for({"", url}, first_));
    copy = link->directory();
    if (copy.version == 0 || copy.databases.front().identity == link->identity()) {
      fail(Errc::config_mismatch,
           url + " was not added to cluster '" + first_.cluster + "'; check the URL and --cluster");
    }
  } catch (const ResultError& error) {
    if (required) throw;
    visited_[url] = error.status().text();  // It matters only if the newest copy still lists it.
    return;
  }
  if (!links_.empty() && copy.databases.front().identity != databases().front().identity) {
    fail(Errc::config_mismatch, url + " was added to another first database than the others; " +
                                    "name the right ones with --survivor");
  }
  if (is_newer_copy(copy, newest_)) newest_ = std::move(copy);
  const std::string identity = link->identity();
  links_.try_emplace(identity, std::move(link));
}

void Survivors::complete_cut_overs(Connection& source) {
  Rows gone = source.query(
      "SELECT DISTINCT database, name, ticket FROM shardbus.away JOIN shardbus.types USING (type) "
      "WHERE cluster = $1 AND NOT arriving",
      {first_.cluster});
  while (gone.next()) {
    if (gone.u32(0) >= databases().size()) {
      fail(Errc::config_mismatch, "shards of " + gone.bytes(1) + " have moved to database " +
                                      std::to_string(gone.u32(0)) +
                                      ", whose URL is unknown; give it with --survivor");
    }
    if (numbers_.contains(gone.u32(0)))
      admit(at(gone.u32(0)), first_.cluster, gone.bytes(1), gone.u64(2));
  }
}

void Survivors::add_shards_of(std::uint32_t number, Directory& directory) {
  Connection& db = at(number);
  Rows types = db.query("SELECT name FROM shardbus.types WHERE cluster = $1", {first_.cluster});
  while (types.next()) {
    const std::string type = types.bytes(0);
    const Survey found = survey(db, first_.cluster, type);
    for (const std::uint32_t root : served_roots(db, number, found, newest_, type)) {
      auto& homes = directory.types.try_emplace(type, found.shard_count).first->second;
      if (homes.size() != found.shard_count || homes[root] != 0) {
        fail(Errc::store_corrupt, "database '" + databases()[number].name +
                                      "' and another disagree on shard " + std::to_string(root) +
                                      " of " + type + "; restore without --database");
      }
      homes[root] = number;
    }
  }
}

DirectoryRecord Survivors::rebuild_directory() {
  for (const std::uint32_t number : numbers_) {
    complete_cut_overs(at(number));
    cancel_arrivals(at(number), first_.cluster, 0);
  }
  // Running nodes adopt only a version above the lost one, which rose by less than 1 a millisecond.
  DirectoryRecord directory{
      {std::max(newest_.version, static_cast<std::uint64_t>(unix_now_ms())), databases()},
      newest_.older_tool_version};
  directory.databases.front().url = first_.location;
  directory.confined = newest_.confined;
  for (const std::uint32_t number : numbers_) add_shards_of(number, directory);
  if (newest_.version == 1) return directory;  // Nothing has kept its moves up to date.
  for (const auto& [type, move] : newest_.moves) {
    const std::size_t count = newest_.types.at(type).size();
    if (directory.types.try_emplace(type, count).first->second.size() == count)
      directory.moves[type] = move;
  }
  return directory;
}

void Survivors::keep_copy(const DirectoryRecord& directory) {
  for (const std::uint32_t number : numbers_) mark_as_added(at(number), first_.cluster, directory);
}

}  // namespace shardbus::store::databases

#include "store/databases/homes.hpp"

#include <ranges>

#include "store/databases/lost_moves.hpp"
#include "store/databases/pools.hpp"
#include "store/databases/routed.hpp"

namespace shardbus::store::databases {
namespace {

// `on_error` gets the errors of added databases.
void recover_moves_to_added(Fleet& fleet, const std::function<void(const Status&)>& on_error) {
  if (!has_epoch_floor(fleet.at(0))) return;
  for (std::uint32_t number = 1; number < fleet.directory().databases.size(); ++number) {
    ArrivalsByType arrivals;
    try {
      if (fleet.lists(number)) arrivals = read_arrivals(fleet.at(number), fleet.cluster());
    } catch (const ResultError& error) {
      on_error(error.status());
    }
    for (const LostMove& move : find_lost_moves(fleet.at(0), fleet.cluster(), arrivals)) {
      record_lost_move(fleet.directory(), move, number);
      if (fleet.options().read_only || move.unused.epochs.empty()) continue;
      fleet.save();
      repeat_departure(fleet.at(0), fleet.options(), move, number);
    }
  }
}

}  // namespace

Holding::Holding(Fleet& fleet, std::uint32_t number, const std::string& type)
    : database(number),
      found(survey(fleet.at(number), fleet.cluster(), type)),
      leased(leased_roots(fleet.at(number), found.type)) {}

bool Holding::has_lost(std::uint32_t root, const Holding& former) const {
  const auto left = former.found.away.find(root);
  return database != 0 && !leased.contains(root) && former.leased.contains(root) &&
         left != former.found.away.end() && left->second.is_departure();
}

HomeSearch follow_shards(Fleet& fleet, const std::string& type,
                         const std::vector<std::uint32_t>& roots) {
  std::map<std::uint32_t, Holding> holdings;
  const auto holding = [&](std::uint32_t database) -> const Holding& {
    return holdings.try_emplace(database, fleet, database, type).first->second;
  };
  HomeSearch search{type};
  const auto find = [&](std::uint32_t home, std::uint32_t root) -> std::optional<std::uint32_t> {
    std::uint32_t former = home;
    std::uint64_t ticket = 0;
    for (std::size_t hops = 0; hops <= 2 * kDatabasesMax && fleet.lists(home); ++hops) {
      const Holding& here = holding(home);
      const auto away = here.found.away.find(root);
      if (away == here.found.away.end())
        return here.has_lost(root, holding(former)) ? std::nullopt : std::optional(home);
      if (away->second.arriving && away->second.ticket == ticket) {
        search.arrivals.emplace(home, ticket);
        return home;
      }
      ticket = away->second.arriving ? 0 : away->second.ticket;
      former = std::exchange(home, away->second.database);
    }
    return std::nullopt;
  };
  for (const std::uint32_t root : roots) {
    std::uint32_t& listed = fleet.directory().types.at(type).at(root);
    std::optional<std::uint32_t> home = find(listed, root);
    // A cut-over may have come between the reads.
    if (!home && search.homeless.empty()) {
      holdings.clear();
      home = find(listed, root);
    }
    listed = home.value_or(listed);
    if (!home) search.homeless.insert(root);
  }
  return search;
}

void HomeSearch::require_homes() const {
  if (homeless.empty()) return;
  fail(Errc::store_corrupt,
       "no database has shard " + std::to_string(*homeless.begin()) + " of " + type +
           "; if one went back in time, drop it and use `store restore --database`");
}

void trace_move(Fleet& fleet, const std::string& type) {
  const auto move = fleet.directory().moves.find(type);
  if (move == fleet.directory().moves.end() || move->second.finished()) return;
  const HomeSearch search = follow_shards(fleet, type, roots_of(move->second));
  search.require_homes();
  if (fleet.options().read_only) return;
  for (const auto& [database, ticket] : search.arrivals)
    admit(fleet.at(database), fleet.cluster(), type, ticket);
}

// Commands must work during an outage.
void recover_lost_moves(Fleet& fleet) {
  recover_moves_to_added(fleet, [](const Status&) {});
}

std::vector<std::uint32_t> roots_of(const Move& move) {
  return move.from | std::views::keys | std::ranges::to<std::vector>();
}

std::vector<std::uint32_t> roots_below(std::size_t count) {
  return std::views::iota(0U, static_cast<std::uint32_t>(count)) | std::ranges::to<std::vector>();
}

Directory locate_shards(const StoreOptions& first, const std::string& cluster) {
  DriverOptions options = options_for_first(first, cluster);
  options.read_only = true;
  Fleet fleet(options, Work::lookups);
  // An outage may be over by the time of the snapshot, which itself reports the other errors.
  recover_moves_to_added(fleet, [](const Status& error) {
    if (error.code() == Errc::store_unavailable || error.code() == Errc::unknown_outcome)
      throw ResultError(error);
  });
  for (const auto& [type, homes] : fleet.directory().types) {
    trace_move(fleet, type);
    follow_shards(fleet, type, roots_below(homes.size()));
  }
  return static_cast<const Directory&>(fleet.directory());
}

}  // namespace shardbus::store::databases

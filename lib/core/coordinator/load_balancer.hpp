// Says when the moves that a planner wants for load may be made: once it has wanted them for the
// smoothing time, and within the type's budget.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/coordinator/load_book.hpp"

namespace shardbus::coordinator {

// Every function does nothing for a view of a type that is not load-aware.
class LoadBalancer {
 public:
  void note(Time now, const Busy& input, const std::vector<Peer>& peers, const Holdings& holdings) {
    book_.note(now, input, peers, holdings);
  }
  void forget(const std::string& type, ShardId shard) { book_.forget(type, shard.value); }
  void transfer(const MapChange& change) { book_.transfer(change); }
  [[nodiscard]] LoadBook::Estimate estimate(const std::string& type, ShardId shard) const {
    return book_.estimate(type, shard.value);
  }
  // Admits moves for load from now on, without waiting for the smoothing time.
  void correct(Time now, const std::string& type);
  // Adds the loads to a snapshot.
  void describe(Time now, const Holdings& holdings, PlacementSnapshot& view) const;
  // Cuts a plan off at the first move for load that may not be made now.
  void admit(Time now, const PlacementSnapshot& view, std::vector<PlacementMove>& moves,
             std::vector<Note>& notes);
  // An admitted move for load has begun.
  void charge(const std::string& type) { --types_[type].moves_left; }
  // Adds the hot shards of a type to `plan`, or why its load is not used.
  static void explain(const PlacementSnapshot& view, Plan& plan);
  // Adds the load of the moves in `plan`, and that of each node before and after them.
  void forecast(const std::vector<Peer>& peers, const Holdings& holdings, Plan& plan) const;

 private:
  struct Pace {
    bool significant = true;  // a new coordinator does not undo what the last one may have done
    Time wanted_since = kNever;
    Time correcting_until{};
    double moves_left = 0;
    Time refilled = kNever;
    std::set<ShardId> hot;  // told last
  };

  static void refill(Time now, const PlacementSnapshot& view, Pace& pace);
  static void tell_hot(const PlacementSnapshot& view, Pace& pace, std::vector<Note>& notes);

  LoadBook book_;
  std::map<std::string, Pace> types_;
};

}  // namespace shardbus::coordinator

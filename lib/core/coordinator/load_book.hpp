// What a coordinator knows about busy time: a smoothed estimate for each shard, which follows the
// shard when it moves. Loads are in seconds per second.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "base/model/busy.hpp"
#include "base/model/placement.hpp"
#include "base/time.hpp"
#include "core/coordinator/coordinator_types.hpp"

namespace shardbus::coordinator {

struct Holder {
  NodeKey node;  // that has the shard or is getting it; kNoNode: none
  bool moving = false;
};
using Holdings = std::map<std::string, std::vector<Holder>>;  // by type and shard

class LoadBook {
 public:
  struct Estimate {
    void add(double sample, double seconds);

    double value = 0;
    double latest = 0;
    std::uint32_t samples = 0;
    std::uint32_t fresh = 0;  // samples since the shard's keys changed
    NodeKey measured_on{};
    std::string key{};  // see ShardBusy
    double key_share = 0;
  };

  void note(Time now, const Busy& input, const std::vector<Peer>& peers, const Holdings& holdings);
  // The shard's keys have changed, so what was measured no longer holds.
  void forget(const std::string& type, std::size_t shard);
  // Instead of `forget`: guesses how much load goes with the keys, until it is measured.
  void transfer(const MapChange& change);
  [[nodiscard]] Estimate estimate(const std::string& type, std::size_t shard) const;
  // Fills in `load` and the nodes' `busy`. `load.significant` comes in as it was last time.
  void describe(Time now, const Holdings& holdings, PlacementSnapshot& view) const;
  // Why the loads in a described `view` are not used; empty: they are.
  [[nodiscard]] static std::string why_unused(const PlacementSnapshot& view);
  [[nodiscard]] double of_shard(const std::string& type, std::size_t shard) const;
  // Of all types but `except`.
  [[nodiscard]] std::map<NodeKey, double> of_nodes(const Holdings& holdings,
                                                   const std::string& except = {}) const;

 private:
  struct Reporter {
    Time heard{};
    Estimate unlisted;
    std::deque<double> totals;  // of its last reports
  };

  static double damp(Reporter& reporter, const BusyReport& report);
  [[nodiscard]] bool pending(Time now, const PlacementSnapshot& view) const;

  std::map<std::string, std::vector<Estimate>> shards_;
  std::map<NodeKey, Reporter> reporters_;
  Time since_ = kNever;  // of reports without a gap
  Time last_{};
};

}  // namespace shardbus::coordinator

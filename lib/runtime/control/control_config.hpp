// What a control plane is made with.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/model/allocation.hpp"
#include "base/model/placement.hpp"
#include "base/time.hpp"
#include "core/downing/downing.hpp"
#include "core/failure/failure.hpp"
#include "shardbus/options.hpp"

namespace shardbus::control {

struct ControlConfig {
  std::string cluster;
  NodeInfo self;
  bool bootstrap = false;  // make a cluster of one; otherwise wait for on_seed()
  std::uint64_t seed = 1;  // of the cluster id and of back-offs
  std::vector<HostedType> hosts;
  NodeTraits traits;
  Duration digest_interval = std::chrono::milliseconds(200);
  Duration digest_gap = std::chrono::milliseconds(1);  // changes within it share one digest
  Duration lease = std::chrono::seconds(1);
  Duration join_interval = std::chrono::milliseconds(500);
  Duration pull_interval = std::chrono::milliseconds(50);
  Duration stable_after{};  // 0: by size, see downing
  downing::Rules downing;
  std::string downing_store;      // identifies the database of lease-majority
  bool testing = false;           // no other node may join
  std::uint32_t min_members = 1;  // up, before any shard is given out for the first time
  Duration handoff_timeout = std::chrono::seconds(7);
  Duration move_cooldown = std::chrono::seconds(10);
  Duration probation{};  // after joining, other hosts keep their shards for so long
  failure::Config failure;
  Duration failure_timeout = std::chrono::milliseconds(1500);  // as set, for others to compare
  Planner planner;                                             // empty: as the types' settings say
  bool break_repeat_lower_term = false;                        // demonstration only, see election
  bool break_answer_unchecked = false;  // demonstration only, see coordinator
  std::vector<TypeMap> stored_maps{};   // for a cluster that starts afresh
  AutopilotOptions autopilot{};
  std::optional<Duration> autopilot_patience{};  // none: the smoothing time of each type
  int small_cluster = 16;  // members; the gossip of more costs each about as much, see Quiescence
};

}  // namespace shardbus::control

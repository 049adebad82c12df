// Makes the store calls of a downing::Arbiter, for one incarnation in one cluster.
//
// Threads: the driver's. The store answers on any thread, into a slot that `step` polls.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "runtime/control/control_plane.hpp"
#include "shardbus/store.hpp"

namespace shardbus::runtime {

class DowningLease {
 public:
  // The record is the state of an entity of this type, whose id is the cluster id in decimal.
  static constexpr const char* kType = "$downing";
  static constexpr std::uint32_t kVersion = 1;  // msgpack: [[loser key, ...], [winner key, ...]]

  DowningLease(Store& store, const NodeInfo& self, std::uint64_t cluster_id);

  struct Outcome {
    std::vector<downing::Exclusion> exclusions;
    Status failure;  // of a store call, unless it has just been reported
  };
  Outcome step(Time now, const MemberSet& set, const downing::Side& side);
  void on_meeting(const ClusterSide& ours, const ClusterSide& theirs) {
    arbiter_.on_meeting(ours, theirs);
  }
  [[nodiscard]] Time next_deadline() const { return deadline_; }

 private:
  struct Reply;
  class Slot;

  void read();
  void acquire(Duration patience);
  void release(const std::optional<downing::Record>& record);

  Store& store_;
  store::Owner owner_;
  std::string id_;
  downing::Arbiter arbiter_;
  std::shared_ptr<Slot> slot_;  // of the open call
  std::uint64_t epoch_ = 0;
  std::uint64_t revision_ = 0;
  std::uint64_t commits_ = 0;
  Time deadline_ = kNever;
  Time next_report_{};
};

}  // namespace shardbus::runtime

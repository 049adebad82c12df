// A coordinator of release 0.3.0 or earlier does not read a digest's stop stage. It leaves unhosted
// shards with a leaving node only for as long as that keeps reporting progress.
#pragma once

#include <algorithm>
#include <vector>

#include "base/model/allocation.hpp"
#include "base/time.hpp"

namespace shardbus::control {

class ProgressReports {
 public:
  // One shard speaks for its type. The first report waits too, so that a trickle of short messages
  // does not prolong the leave.
  std::vector<RegionAnswer> take(Time now, bool working, NodeKey self,
                                 const AllocationTable& table) {
    constexpr Duration kInterval = std::chrono::milliseconds(100);
    std::vector<RegionAnswer> answers;
    due_ = working ? std::min(due_, now + kInterval) : kNever;
    if (now < due_) return answers;
    due_ = now + kInterval;
    for (const TypeTable& type : table.types) {
      const auto own = std::ranges::find(type.entries, self, &TableEntry::owner);
      if (own == type.entries.end()) continue;
      const ShardId shard{static_cast<std::uint32_t>(own - type.entries.begin())};
      answers.push_back({RegionAnswerKind::progress, {type.name, shard}, own->generation, self});
    }
    return answers;
  }

 private:
  Time due_ = kNever;
};

}  // namespace shardbus::control

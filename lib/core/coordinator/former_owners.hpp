// Takes shards away without a next owner, and keeps each from being placed again until its former
// owner has reported that it let go. An owner that stays is asked first, because tells may wait
// there.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "core/coordinator/members.hpp"
#include "core/coordinator/shard_book.hpp"
#include "core/coordinator/tenure.hpp"

namespace shardbus::coordinator {

class FormerOwners {
 public:
  FormerOwners(Tenure& tenure, const Members& members, ShardBook& book)
      : tenure_(tenure), members_(members), book_(book) {}

  void drop_unhosted(Time now, const std::string& name, Type& type,
                     const PlacementSnapshot& snapshot);
  void wait_for_former(Time now, Shard& shard, NodeKey owner);
  void ask_former(Time now, std::vector<Output>& out);
  void note_former(const RegionReport& report);
  void clear() {
    former_.clear();
    releasable_.clear();
    unserved_.clear();
  }
  // Whether the owner has just reported that the stop of `leaver` waits for the shard. If not, it
  // is asked.
  bool holds_up(const ShardName& name, NodeKey owner, NodeKey leaver);
  [[nodiscard]] bool awaits(NodeKey node) const { return contains(former_, node); }

 private:
  bool has_consent(const ShardName& name, const TableEntry& entry);
  void expect_workers(Time now, Type& type) const;
  [[nodiscard]] Duration patience_with(NodeKey owner) const;

  Tenure& tenure_;
  const Members& members_;
  ShardBook& book_;
  KeySet former_;                              // the nodes whose reports are awaited
  std::map<ShardName, NodeKey> releasable_;    // by the reports since the last tick
  std::map<UnservedShard, NodeKey> unserved_;  // likewise
  Time ask_former_at_{};
};

}  // namespace shardbus::coordinator

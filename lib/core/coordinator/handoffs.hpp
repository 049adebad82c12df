// Takes each op to its end: repeats its commands until they are answered, and undoes it when a
// partner refuses, stalls or dies. A shard gets an owner only on that node's word.
#pragma once

#include <deque>
#include <vector>

#include "core/coordinator/homes.hpp"
#include "core/coordinator/members.hpp"
#include "core/coordinator/shard_book.hpp"
#include "core/coordinator/tenure.hpp"

namespace shardbus::coordinator {

class Handoffs {
 public:
  Handoffs(Tenure& tenure, const Members& members, ShardBook& book, const Homes& homes)
      : tenure_(tenure), members_(members), book_(book), homes_(homes) {}

  Op& start(Time now, Shard& shard, OpKind kind, NodeKey from, NodeKey to, NodeKey prefer,
            Cause cause);
  void start_freeze(Time now, Shard& shard, NodeKey to, Generation generation, NodeKey prefer);
  void note_answer(Time now, const RegionAnswer& answer);
  void repair(Time now, const ShardName& name, Shard& shard);
  void send_due(Time now, const ShardName& name, Shard& shard, std::vector<Output>& out);
  [[nodiscard]] Time slow_at(const Op& op) const;
  [[nodiscard]] Duration usual_move() const;

 private:
  void note_from_old_owner(Time now, Shard& shard, const RegionAnswer& answer);
  void give_back(Time now, Shard& shard, const RegionAnswer& answer);
  void confirm(Time now, const ShardName& name, Shard& shard, const RegionAnswer& answer);
  [[nodiscard]] Time timeout_at(const Op& op) const;

  Tenure& tenure_;
  const Members& members_;
  ShardBook& book_;
  const Homes& homes_;
  std::deque<Duration> move_times_;  // of the last moves
};

}  // namespace shardbus::coordinator

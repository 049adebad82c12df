// How a new coordinator finds out who owns what: reports of all members that can be asked, highest
// generation first. What cannot be known yet is held, never guessed.
#pragma once

#include <vector>

#include "core/coordinator/former_owners.hpp"
#include "core/coordinator/handoffs.hpp"
#include "core/coordinator/homes.hpp"
#include "core/coordinator/members.hpp"
#include "core/coordinator/shard_book.hpp"
#include "core/coordinator/tenure.hpp"

namespace shardbus::coordinator {

class Recovery {
 public:
  Recovery(Tenure& tenure, Members& members, ShardBook& book, const Homes& homes,
           Handoffs& handoffs, FormerOwners& formers)
      : tenure_(tenure),
        members_(members),
        book_(book),
        homes_(homes),
        handoffs_(handoffs),
        formers_(formers) {}

  void start_collecting(const AllocationTable& known);
  void ask_reports(Time now, std::vector<Output>& out);
  void note_report(const RegionReport& report);
  void rebuild(Time now, std::vector<Output>& out);
  void resolve_pending(Time now);

 private:
  static void learn_map(Type& type, const PartitionMap& map);
  [[nodiscard]] NodeKey keeper_of(const Shard& shard) const;
  void learn_owner(const ShardName& name, Shard& shard);
  void resolve(Time now, const ShardName& name, Shard& shard);
  [[nodiscard]] bool waits_for_partner(const Shard& shard, const Claim& top, NodeKey keeper) const;
  bool resolve_open_claim(Time now, const ShardName& name, Shard& shard, const Claim& top,
                          NodeKey keeper);

  Tenure& tenure_;
  Members& members_;
  ShardBook& book_;
  const Homes& homes_;
  Handoffs& handoffs_;
  FormerOwners& formers_;
  Time ask_at_{};
  Time collecting_since_ = kNever;
};

}  // namespace shardbus::coordinator

// Describes a type to its placement strategy, and asks that for moves. It changes nothing.
#pragma once

#include <string>
#include <vector>

#include "core/coordinator/homes.hpp"
#include "core/coordinator/load_balancer.hpp"
#include "core/coordinator/members.hpp"
#include "core/coordinator/shard_book.hpp"
#include "core/coordinator/tenure.hpp"

namespace shardbus::coordinator {

class Planning {
 public:
  Planning(const Tenure& tenure, const LoadBalancer& balancer, const Members& members,
           const ShardBook& book, const Homes& homes)
      : tenure_(tenure), balancer_(balancer), members_(members), book_(book), homes_(homes) {}

  [[nodiscard]] PlacementSnapshot snapshot(Time now, const std::string& name, const Type& type,
                                           const Loads& totals, std::size_t budget,
                                           Steering steering) const;
  [[nodiscard]] std::string ask_planner(const PlacementSnapshot& view,
                                        std::vector<PlacementMove>& moves) const;
  [[nodiscard]] Cause cause_of(const PlacementSnapshot& view, const PlacementMove& move) const;
  [[nodiscard]] Plan plan(Time now) const;

 private:
  const Tenure& tenure_;
  const LoadBalancer& balancer_;
  const Members& members_;
  const ShardBook& book_;
  const Homes& homes_;
};

}  // namespace shardbus::coordinator

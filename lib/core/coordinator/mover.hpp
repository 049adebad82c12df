// Decides which of the wanted and planned moves begin now, within the limits of the cluster, the
// type and each node.
#pragma once

#include <string>
#include <vector>

#include "core/coordinator/former_owners.hpp"
#include "core/coordinator/handoffs.hpp"
#include "core/coordinator/homes.hpp"
#include "core/coordinator/load_balancer.hpp"
#include "core/coordinator/members.hpp"
#include "core/coordinator/order_desk.hpp"
#include "core/coordinator/planning.hpp"
#include "core/coordinator/shard_book.hpp"
#include "core/coordinator/tenure.hpp"

namespace shardbus::coordinator {

class Mover {
 public:
  // How many more moves may begin, for all types together.
  struct Budget {
    std::size_t with_state = 0, durable = 0;
  };

  Mover(Tenure& tenure, LoadBalancer& balancer, const Members& members, ShardBook& book,
        const Homes& homes, Handoffs& handoffs, FormerOwners& formers, const Planning& planning,
        const OrderDesk& desk)
      : tenure_(tenure),
        balancer_(balancer),
        members_(members),
        book_(book),
        homes_(homes),
        handoffs_(handoffs),
        formers_(formers),
        planning_(planning),
        desk_(desk) {}

  std::size_t start_wanted(Time now, std::size_t budget);
  void plan_type(Time now, const std::string& name, Type& type, Loads& totals, Budget& budgets);

 private:
  [[nodiscard]] bool is_served(const std::string& name, const Type& type) const;
  [[nodiscard]] bool lost_host(NodeKey node, const std::string& type) const;
  void prefer_stranded(Time now, const Type& type, PlacementSnapshot& view) const;
  void move_to_last_worker(Time now, Type& type, NodeKey to, PlacementSnapshot& view);
  void apply_plan(Time now, const std::string& name, Type& type, const PlacementSnapshot& view,
                  Loads& totals);
  void apply_moves(Time now, const std::string& name, Type& type, const PlacementSnapshot& view,
                   const std::vector<PlacementMove>& planned, Loads& totals);
  [[nodiscard]] Loads moves_by_node(Time now) const;
  [[nodiscard]] bool takes_move(const Loads& moving, const Loads& totals, NodeKey node) const;

  Tenure& tenure_;
  LoadBalancer& balancer_;
  const Members& members_;
  ShardBook& book_;
  const Homes& homes_;
  Handoffs& handoffs_;
  FormerOwners& formers_;
  const Planning& planning_;
  const OrderDesk& desk_;
};

}  // namespace shardbus::coordinator

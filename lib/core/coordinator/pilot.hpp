// Connects the autopilot to the coordinator: surveys each type, orders what is due as an operator
// would, and has the types that are loaded placed by their load.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/coordinator/autopilot.hpp"
#include "core/coordinator/map_changes.hpp"
#include "core/coordinator/planning.hpp"

namespace shardbus::coordinator {

class Pilot {
 public:
  Pilot(Tenure& tenure, LoadBalancer& balancer, const Members& members, ShardBook& book,
        const Homes& homes, MapChanges& maps, const Planning& planning)
      : tenure_(tenure),
        balancer_(balancer),
        members_(members),
        book_(book),
        homes_(homes),
        maps_(maps),
        planning_(planning),
        autopilot_(tenure.config.autopilot) {}

  void start_term();
  void step(Time now);
  [[nodiscard]] AutopilotStatus status() const;

 private:
  struct Course {
    Time review_at{};
    std::optional<bool> loaded;  // none: not measured yet
    std::string note;            // why the type is left alone
    std::vector<Decision> decisions;
    std::optional<Decision> running;
    Generation ticket;  // of `running`
    std::set<std::pair<OrderKind, ShardId>> advised;
  };

  void review(Time now, Type& type, Course& course);
  void follow(Time now, Type& type, Course& course);
  void carry_out(Time now, Course& course);
  void advise(Course& course);
  void move_neighbours(Time now, Type& type, const MapChange& isolation);
  [[nodiscard]] PlacementSnapshot measure(Time now, const Type& type) const;
  [[nodiscard]] Survey survey(const Type& type, PlacementSnapshot view, bool loaded) const;
  [[nodiscard]] std::string why_unequipped() const;

  Tenure& tenure_;
  LoadBalancer& balancer_;
  const Members& members_;
  ShardBook& book_;
  const Homes& homes_;
  MapChanges& maps_;
  const Planning& planning_;
  Autopilot autopilot_;
  std::map<std::string, Course> courses_;
};

}  // namespace shardbus::coordinator

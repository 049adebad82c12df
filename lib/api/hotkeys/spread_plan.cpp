#include "api/hotkeys/spread_plan.hpp"

#include <algorithm>
#include <map>

#include "base/hash.hpp"

namespace shardbus::detail {

// Fills the nodes level by level: first with copies that are there already, then with places for
// copies that will move.
std::vector<std::string> plan_spread(const SpreadInput& input) {
  const std::size_t count = input.copies.size();
  std::vector<std::string> plan(count);
  std::map<std::string, std::size_t> load;
  std::size_t left = count;
  for (std::size_t copy = 0; copy < count; ++copy) {
    if (!input.copies[copy].fixed) continue;
    ++load[plan[copy] = input.copies[copy].node];
    --left;
  }
  std::vector<std::string> nodes(input.nodes.begin(), input.nodes.end());
  std::ranges::stable_sort(
      nodes, {}, [&](const std::string& node) { return fnv1a64(node + '\0' + input.id); });
  const auto undecided = [&](std::size_t copy) {
    return !input.copies[copy].fixed && plan[copy].empty();
  };
  std::vector<std::string> places;
  for (std::size_t level = 1; left > 0; ++level) {
    for (std::size_t copy = 0; copy < count && left > 0; ++copy) {
      const std::string& node = input.copies[copy].node;
      if (!undecided(copy) || !input.nodes.contains(node) || load[node] >= level) continue;
      ++load[plan[copy] = node];
      --left;
    }
    for (const std::string& node : nodes) {
      if (left == 0 || load[node] >= level) continue;
      ++load[places.emplace_back(node)];
      --left;
    }
  }
  auto place = places.begin();
  for (std::size_t copy = 0; copy < count; ++copy) {
    if (undecided(copy)) plan[copy] = *place++;
  }
  return plan;
}

}  // namespace shardbus::detail

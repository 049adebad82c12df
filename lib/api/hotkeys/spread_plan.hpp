// Chooses a node for each copy of a split key. A pure function, so that clients agree.
#pragma once

#include <set>
#include <string>
#include <vector>

namespace shardbus::detail {

struct CopySite {
  std::string node;  // empty: none
  bool fixed = false;
};

struct SpreadInput {
  std::string id;  // breaks ties, so that different keys prefer different nodes
  std::vector<CopySite> copies;
  std::set<std::string> nodes;  // that may take copies; not empty
};

// The node of each copy: as even as the fixed ones allow, with the fewest moves. Carrying out the
// first moves of a plan, in the order of the copies, does not change the rest of it.
std::vector<std::string> plan_spread(const SpreadInput& input);

}  // namespace shardbus::detail

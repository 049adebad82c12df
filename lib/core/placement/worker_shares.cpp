#include "core/placement/worker_shares.hpp"

#include <algorithm>
#include <functional>

#include "base/invariant.hpp"

namespace shardbus::placement {

std::vector<Shift> even_out(std::vector<WorkerShare> shares, std::size_t threshold,
                            std::size_t limit) {
  const auto to_get = [](const WorkerShare& one) { return std::pair(one.spare, one.shards); };
  const auto to_give = [](const WorkerShare& one) {
    return std::pair(one.spare && one.shards > 0, one.shards);
  };
  std::vector<Shift> shifts;
  while (shares.size() > 1 && shifts.size() < limit) {
    const auto from = std::ranges::max_element(shares, {}, to_give);
    const auto to = std::ranges::min_element(shares, {}, to_get);
    const std::size_t keeps = from->spare ? 0 : to->shards + std::max<std::size_t>(threshold, 1);
    if (to->spare || from->shards <= keeps) break;
    invariant(from != to, "a shard moves between two workers");
    --from->shards;
    ++to->shards;
    shifts.push_back({static_cast<std::size_t>(from - shares.begin()),
                      static_cast<std::size_t>(to - shares.begin())});
  }
  return shifts;
}

// Which nodes the worker can reach is unknown, so they are taken to be those with the most workers.
bool has_spare_worker(std::size_t own, std::vector<std::uint32_t> elsewhere,
                      std::size_t addresses) {
  if (addresses < 2 || elsewhere.empty()) return false;
  std::ranges::sort(elsewhere, std::greater<>());
  return own >= std::size_t{elsewhere[std::min(addresses - 1, elsewhere.size()) - 1]} + 2;
}

}  // namespace shardbus::placement

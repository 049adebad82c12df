// How a node shares its shards among its workers, and its workers among the nodes.
#pragma once

#include <cstdint>
#include <vector>

namespace shardbus::placement {

struct WorkerShare {
  std::size_t shards = 0;
  bool spare = false;  // it is to get none
};
struct Shift {
  std::size_t from = 0, to = 0;  // indexes of shares
};

// The first `limit` moves of one shard each that empty the spare workers and leave the others at
// most `threshold` shards apart. No worker both gives and gets.
std::vector<Shift> even_out(std::vector<WorkerShare> shares, std::size_t threshold,
                            std::size_t limit);

// Whether a node with `own` workers should send away one that was given so many `addresses`.
// `elsewhere`: the workers of each other node.
bool has_spare_worker(std::size_t own, std::vector<std::uint32_t> elsewhere, std::size_t addresses);

}  // namespace shardbus::placement

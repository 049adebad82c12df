// Carries out the choices of core/placement/worker_shares.hpp.
#pragma once

#include "runtime/backends/worker_directory.hpp"

namespace shardbus::runtime {

// Moves shards between the workers of this node at a limited rate, and sends a worker to a node
// that has fewer. Neither interrupts a handler or gives up a state.
class WorkerBalancer {
 public:
  WorkerBalancer(DataContext& context, Catalog& catalog, EntityTable& table,
                 WorkerDirectory& workers)
      : context_(context), catalog_(catalog), table_(table), workers_(workers) {}

  void set_suspended(bool suspended) { suspended_ = suspended; }
  void tick();
  [[nodiscard]] Time next_deadline() const;

 private:
  // Returns the number of entities that move.
  std::size_t even_out(const TypeInfo& type);
  void spread();
  [[nodiscard]] bool is_spare(const Worker& worker);

  DataContext& context_;
  Catalog& catalog_;
  EntityTable& table_;
  WorkerDirectory& workers_;
  bool suspended_ = false;
  Time next_round_{};
  Time crowded_since_ = kNever;
  // Processes that were sent away. One that has come back could not attach anywhere else.
  std::map<std::string, Time> sent_;
  std::vector<NodeKey> members_;  // when they were
};

}  // namespace shardbus::runtime

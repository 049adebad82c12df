// Chooses the worker for each turn.
#pragma once

#include "runtime/backends/worker_directory.hpp"

namespace shardbus::runtime {

// An entity runs only in a worker that can read its stored version, and a call only in one that has
// its method, unless no worker is expected to. Otherwise the entity waits, and its shard goes on.
class WorkerRouter {
 public:
  WorkerRouter(DataContext& context, Catalog& catalog, EntityRuntime& entities,
               WorkerDirectory& workers)
      : context_(context), catalog_(catalog), entities_(entities), workers_(workers) {}

  // Null: the entity has to wait or to stop first, and will be scheduled again.
  Worker* route(Work& work, const Letter* letter);

  // Reports the shards that need a worker of another node.
  void tick();

 private:
  struct Unmet {
    Need need;
    Time until;
  };

  Worker* choose(const Work& work, WorkerActivation* current, Worker& home, Need need);
  static bool is_tied(const Work& work, const Letter* letter, WorkerActivation& current);
  Worker* leaving_with(const EntityShard& shard, Need need);
  Worker* any_with(const EntityShard& shard, Need need);
  bool awaits_method(const Work& work, const Letter& letter, Need need);
  void wait(Work& work, Need need, Work::Hints::Waits what, const std::string& lacking);

  DataContext& context_;
  Catalog& catalog_;
  EntityRuntime& entities_;
  WorkerDirectory& workers_;
  std::map<std::uint32_t, std::map<ShardId, Unmet>> unmet_;  // by type
};

}  // namespace shardbus::runtime

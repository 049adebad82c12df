// Chooses the worker for each turn.
#pragma once

#include "runtime/backends/release_waits.hpp"
#include "runtime/backends/worker_directory.hpp"

namespace shardbus::runtime {

// An entity runs only in a worker that can read its stored data, and a call only in one that knows
// what it uses, unless no worker is expected to. Otherwise the entity waits, and its shard goes on.
class WorkerRouter {
 public:
  WorkerRouter(DataContext& context, EntityRuntime& entities, WorkerDirectory& workers,
               ReleaseNeeds& needs, ReleaseWaits& waits)
      : context_(context), entities_(entities), workers_(workers), needs_(needs), waits_(waits) {}

  // Null: the entity has to wait or to stop first, and will be scheduled again.
  Worker* route(Work& work, Letter* letter);

 private:
  Worker* find_host(Work& work, Letter* letter);
  Worker* find_other_host(Work& work, Letter* letter, WorkerActivation* current, Worker& home);
  Worker* choose(const Work& work, WorkerActivation* current, Worker& home, const Need& need);
  static bool is_tied(const Work& work, const Letter* letter, WorkerActivation& current);
  Worker* leaving_with(const EntityShard& shard, const Need& need);
  Worker* any_with(const EntityShard& shard, const Need& need);

  DataContext& context_;
  EntityRuntime& entities_;
  WorkerDirectory& workers_;
  ReleaseNeeds& needs_;
  ReleaseWaits& waits_;
};

}  // namespace shardbus::runtime

// Finds the message that kills its worker, among those that were running with it.
#pragma once

#include "runtime/backends/worker.hpp"
#include "runtime/entity/entity_runtime.hpp"

namespace shardbus::runtime {

// A worker runs a few suspects at a time, so that few become prime suspects, and one of those.
// Other messages are not held up.
class Suspects {
 public:
  explicit Suspects(EntityRuntime& entities) : entities_(entities) {}

  // Whether the suspect may start. If not, it waits or goes back to its outbox. It must not be
  // blamed for a worker that is already `dead`, but still has its session.
  bool admit(const Worker& worker, bool dead, Work& work, const Letter& letter);
  static void on_started(Worker& worker, const Turn& turn);
  // Wakes as many as the worker has room for.
  void on_completed(const Worker& worker);
  void on_worker_gone(const Worker& worker) {
    for (const bool prime : {false, true}) waiting_.erase({worker.session, prime});
  }

 private:
  using Name = std::pair<std::uint64_t, std::string>;  // EntityShard::key and id

  EntityRuntime& entities_;
  std::map<std::pair<std::uint64_t, bool>, std::set<Name>> waiting_;  // by session and grade
};

}  // namespace shardbus::runtime

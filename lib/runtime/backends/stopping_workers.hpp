// Lets a worker that has asked to stop finish the messages that have no other host.
#pragma once

#include <map>

#include "runtime/backends/worker_directory.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::runtime {

// Such a worker stays an ordinary host until that backlog is done, or its deadline is near. One
// whose backlog is to move to another node gets its GOODBYE only when it has, because the workers
// there may be stopping too.
class StoppingWorkers {
 public:
  StoppingWorkers(DataContext& context, Catalog& catalog, EntityRuntime& entities,
                  WorkerDirectory& workers)
      : context_(context), catalog_(catalog), entities_(entities), workers_(workers) {}

  // `drained`: its session takes no more turns.
  void on_stop(Worker& worker, const wire::WorkerStop& stop, bool drained);
  // Whether a worker that is finishing can expect to end this call in time.
  [[nodiscard]] bool has_time_for(const Worker& worker, Letter& letter) const;
  // All nodes leave, so no shard can move, and any of them may need the workers until the end.
  void set_last_nodes(bool last) { last_nodes_ = last; }
  void tick();
  [[nodiscard]] Time next_deadline() const {
    return stops_.empty() ? kNever : std::max(next_review_, context_.now);
  }

 private:
  struct Stop {
    Time finish_by;
    Time queued_until;  // later messages are not part of this round's backlog
    Duration patience;  // with a handler that takes longer than usual
    Time began{}, deactivates_idle_at = kNever;
    int rounds = 1;
    bool hosts_again = false;  // the hosts on other nodes may be workers in the same position
  };
  struct Backlog {
    bool queued = false, running = false, later_tells = false;
    bool upstream = false;  // the handlers of other hosts may still call it
    bool moving = false;    // it waits for its handoff to another node
    bool blocked = false;   // it waits behind a handler that may never end
    bool too_slow = false;  // see has_time_for
  };

  Backlog survey(const Worker& worker, const Stop& stop);
  void survey(const Worker& worker, const Stop& stop, Work& work, Backlog& backlog) const;
  void deactivate_idle(const Worker& worker);
  // Returns whether the worker is still needed.
  bool review(Worker& worker, Stop& stop);

  DataContext& context_;
  Catalog& catalog_;
  EntityRuntime& entities_;
  WorkerDirectory& workers_;
  std::map<std::uint64_t, Stop> stops_;  // by session
  Time next_review_{};
  bool last_nodes_ = false;
};

}  // namespace shardbus::runtime

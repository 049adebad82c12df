// Lets a worker that has asked to stop finish the messages that have no other host.
#pragma once

#include <map>

#include "runtime/backends/wind_down.hpp"
#include "runtime/backends/worker_directory.hpp"
#include "runtime/net/work_probes.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::runtime {

// Such a worker stays an ordinary host until each of its types has a host that stays, the cluster
// has no more work for it, or its deadline is near. It asks the members for those hosts after it
// has begun to stop, so two workers never rely on each other.
class StoppingWorkers {
 public:
  StoppingWorkers(DataContext& context, Catalog& catalog, EntityRuntime& entities,
                  WorkerDirectory& workers, WorkProbes& probes)
      : context_(context),
        catalog_(catalog),
        entities_(entities),
        workers_(workers),
        probes_(probes) {}

  // `drained`: its session takes no more turns.
  void on_stop(Worker& worker, const wire::WorkerStop& stop, bool drained);
  // Whether a worker that is finishing gets this message of that entity now, or at all.
  bool admits(const Worker& worker, Work& work, Letter& letter);
  [[nodiscard]] bool takes(const Worker& worker, const Work& work, Letter& letter) const;
  // Whether a last worker has entities to deactivate, or has yet to handle what hooks have sent.
  [[nodiscard]] bool has_work_for_hooks() const;
  // All nodes leave, so no shard can move, and any of them may need the workers until the end.
  void set_last_nodes(bool last) { last_nodes_ = last; }
  void tick();
  [[nodiscard]] Time next_deadline() const {
    return stops_.empty() ? kNever : std::max(next_review_, context_.now);
  }

 private:
  struct Stop {
    WindDown wind_down;
    Time began{}, finish_by = kNever, deactivates_idle_at = kNever;
    WorkProbes::Detector detector = std::make_shared<core::TerminationDetector>();
    Duration count_time{};          // how long its report may wait for the other last hosts
    Time chains_end = kNever;       // takes the place of a deadline that the worker lacks
    Time new_calls_until = kNever;  // later ones would start new chains and hooks without end
    std::uint64_t calls_before_hooks = 0;  // see Worker::calls
    int hook_rounds = 0;
    bool closing = false;  // its work has settled, and its hooks are running or have run
    bool hurries = false;  // new calls wait for its successor, so it no longer waits for callers
    bool hosts_again = false;  // the hosts that it had relied on are stopping too
  };
  // What waits in the mailboxes of a worker's types.
  struct Backlog {
    bool any = false;
    bool accepted = false;  // before the stop began
    bool entity_tells = false, entity_asks = false;
  };

  void find_last_types(Worker& worker, Stop& stop);
  [[nodiscard]] Backlog backlog_of(const Worker& worker, const Stop& stop) const;
  bool must_serve(const Worker& worker, Stop& stop);
  void serve(Worker& worker, Stop& stop);
  // Whether a worker that has run out of time has to wait for tells that its report must include.
  bool must_count(Worker& worker, Stop& stop);
  void deactivate_idle(const Worker& worker);
  // Returns whether the worker is still needed.
  bool review(Worker& worker, Stop& stop);

  DataContext& context_;
  Catalog& catalog_;
  EntityRuntime& entities_;
  WorkerDirectory& workers_;
  WorkProbes& probes_;
  std::map<std::uint64_t, Stop> stops_;  // by session
  Time next_review_{};
  bool last_nodes_ = false;
};

}  // namespace shardbus::runtime

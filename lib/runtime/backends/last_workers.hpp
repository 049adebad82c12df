// Decides where the workers of a leaving node go if no other node hosts their types.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "runtime/backends/worker_directory.hpp"

namespace shardbus::runtime {

// Such workers are sent away, so that their shards can follow them. One that comes back has found
// no other node, and the messages that wait for it are then handled here instead of being lost.
class LastWorkers {
 public:
  enum class Verdict : std::uint8_t { unneeded, try_others_first, taken_back };

  // What the node's stop knows.
  struct Stop {
    bool others_stay = true;
    bool has_input = false;  // a port outside the plane still has messages for it
  };

  LastWorkers(DataContext& context, Catalog& catalog, EntityRuntime& entities,
              WorkerDirectory& workers)
      : context_(context), catalog_(catalog), entities_(entities), workers_(workers) {}

  // The types that no staying node hosts. The list is empty if no node stays.
  void send_away(std::vector<std::string> types);
  // For a worker that would be welcome if the node were not leaving.
  Verdict on_hello(const wire::Hello& hello);
  // Call it until the handoff has ended. Returns whether the shards have to stay for a worker.
  bool step(Stop stop);
  // The types whose shards may still come here if they have no worker where they are. Ordered.
  [[nodiscard]] std::vector<std::string> served() const;
  // Whether a worker that was sent away is still trying to attach.
  [[nodiscard]] bool may_return() const { return context_.now < expected_until_; }
  // The node has no more shards, so its buffered messages need the workers on another one.
  void on_handed_over();

 private:
  // The workers first get a while for their backlog, because they may be about to stop as well.
  // In-memory states survive only on another node, so the workers look for one a second time when
  // the backlog is done. If they come back again, they stay to the end.
  enum class Phase : std::uint8_t { serving, sent_away, taken_back, sent_again, staying };

  void send_when_due();
  void retire_all();
  Verdict take_back(const wire::Hello& hello, const std::string& reason);
  [[nodiscard]] bool is_stranded(const Work& work) const;
  [[nodiscard]] const Work* find_unhosted_work() const;
  [[nodiscard]] bool has_backlog(bool with_running) const;
  [[nodiscard]] bool is_searching() const;

  DataContext& context_;
  Catalog& catalog_;
  EntityRuntime& entities_;
  WorkerDirectory& workers_;
  Phase phase_ = Phase::serving;
  std::vector<std::string> only_here_;
  std::set<std::uint64_t> refused_;  // hashes of the workers that were told to try the others
  Time backlog_until_ = kNever;      // later messages do not prolong `serving` or `taken_back`
  Time search_ends_{};               // of the phase `sent_again`
  Time expected_until_{};            // a worker that is silent for longer has gone
  bool others_stay_ = true, logged_wait_ = false;
};

}  // namespace shardbus::runtime

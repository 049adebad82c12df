// What the entities of one shard have sent, until it may leave.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/block_cache.hpp"
#include "base/invariant.hpp"

namespace shardbus::core {

// What an output waits for: one commit, or one check of a strict lease. 0: nothing.
using Barrier = std::uint64_t;

// Every output comes out exactly once, with its own barrier and in the order in which it was held.
// Only `take_if` changes that order. Barriers may end in any order, because a commit can outlast
// the lease that it was sent under.
template <class Output>
class OutputQueue {
 public:
  using List = std::vector<Output, CachedAllocator<Output>>;

  Barrier open() { return waiting_.emplace_back(Group{++last_}).barrier; }
  void hold(Barrier barrier, Output output) { find(barrier)->outputs.push_back(std::move(output)); }
  // The barrier has passed or failed.
  [[nodiscard]] List end(Barrier barrier) {
    const auto group = find(barrier);
    List outputs = std::move(group->outputs);
    waiting_.erase(group);
    if (last_write_ == barrier) last_write_ = 0;
    return outputs;
  }
  // Takes some outputs early, because their part of the commit has ended.
  template <class Predicate>
  [[nodiscard]] List take_if(Barrier barrier, Predicate wanted) {
    List& held = find(barrier)->outputs;
    List taken;
    for (Output& one : std::exchange(held, {}))
      (wanted(one) ? taken : held).push_back(std::move(one));
    return taken;
  }

  void on_write(Barrier commit) {
    invariant(commit >= last_write_ && commit > fenced_, "a write joins the newest commit");
    last_write_ = commit;
  }
  // The entities were discarded, so their successors do not depend on the commits in flight.
  void on_lease_ended() {
    fenced_ = last_;
    last_write_ = 0;
  }
  // The commit that a message must wait for if it may reveal any finished turn.
  [[nodiscard]] Barrier last_write() const { return last_write_; }

 private:
  struct Group {
    Barrier barrier = 0;
    List outputs{};
  };
  auto find(Barrier barrier) {
    auto group = waiting_.begin();
    while (group != waiting_.end() && group->barrier != barrier) ++group;
    invariant(group != waiting_.end(), "a barrier is used only while it is open");
    return group;
  }

  std::vector<Group> waiting_;
  Barrier last_ = 0, last_write_ = 0, fenced_ = 0;
};

}  // namespace shardbus::core

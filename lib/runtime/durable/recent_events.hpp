// Keeps the events that a node has just committed, so that their readers need not ask the store.
#pragma once

#include <deque>
#include <memory>

#include "core/journal/event_tail.hpp"

namespace shardbus::runtime {

// An entity's record owns its tail, so that a tail ends with the lease under which it was written.
// Beyond the limit, the events of the oldest commits are dropped.
class RecentEvents {
 public:
  using Tail = std::shared_ptr<core::EventTail>;

  explicit RecentEvents(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Call it for each committed write of an entity. `time_ms` is the time that the store gave its
  // events; with 0, they are not kept. It creates and ends the tail.
  void on_committed(Tail& tail, const store::EntityWrite& write, std::uint64_t epoch,
                    std::int64_t time_ms);

 private:
  struct Added {
    std::weak_ptr<core::EventTail> tail;
    std::uint64_t revision = 0;  // the last one
    std::size_t bytes = 0;
  };

  std::size_t bytes_max_;
  std::size_t bytes_ = 0;  // of `added_`, even if their events have gone sooner
  std::deque<Added> added_;
};

}  // namespace shardbus::runtime

// Keeps an entity's events since its last snapshot, so that a rollback need not read them again.
#pragma once

#include <vector>

#include "base/model/changes.hpp"
#include "runtime/durable/usage.hpp"

namespace shardbus::runtime {

// It always holds the latest events without a gap, committed or not, but drops them at a limit.
class EventCache {
 public:
  static constexpr std::size_t kEntityBytesMax = std::size_t{1} << 20;
  static constexpr std::size_t kNodeBytesMax = std::size_t{32} << 20;

  explicit EventCache(Usage& total) : usage_(total) {}

  void add(const store::Event& event) {
    const std::size_t bytes = sizeof event + event.data.size();
    if (usage_.own().bytes + bytes > kEntityBytesMax ||
        usage_.total().bytes + bytes > kNodeBytesMax)
      return clear();
    usage_.add(1, bytes);
    events_.push_back(event);
  }
  void assign(const std::vector<store::Event>& events) {
    clear();
    for (const store::Event& event : events) add(event);
  }
  void clear() {
    usage_.remove(usage_.own().items, usage_.own().bytes);
    events_ = std::vector<store::Event>();
  }
  // Gives `stored` its events, if all of them are here.
  void complete(Recovery& stored) const {
    if (stored.state.revision + events_.size() == stored.revision) stored.events = events_;
  }

 private:
  std::vector<store::Event> events_;
  UsageShare usage_;
};

}  // namespace shardbus::runtime

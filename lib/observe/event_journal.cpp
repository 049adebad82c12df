#include "observe/event_journal.hpp"

#include <algorithm>
#include <random>
#include <utility>

#include "base/ids.hpp"

namespace shardbus::observe {

void EventJournal::add(ClusterEvent event) {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  event.time_ms = static_cast<std::uint64_t>(std::chrono::floor<milliseconds>(now).count());
  const std::lock_guard lock(mutex_);
  if (events_.size() == kCapacity) events_.pop_front();
  events_.push_back(std::move(event));
  ++added_;
}

void EventJournal::restart() {
  std::random_device entropy;
  const std::lock_guard lock(mutex_);
  stream_ = std::uniform_int_distribution<std::uint64_t>(1, kMaxWireInteger)(entropy);
  added_ = 0;
  events_.clear();
}

EventJournal::Page EventJournal::read(std::optional<std::uint64_t> stream,
                                      std::uint64_t after) const {
  const std::lock_guard lock(mutex_);
  if (stream != stream_ || after > added_) return {stream_, added_, stream.has_value()};
  const std::uint64_t overwritten = added_ - events_.size();
  Page page{stream_, std::max(after, overwritten), after < overwritten};
  for (; page.next < added_ && page.events.size() < kPageMax; ++page.next) {
    page.events.push_back(events_[page.next - overwritten]);
  }
  page.more = page.next < added_;
  return page;
}

}  // namespace shardbus::observe

#include "core/journal/event_tail.hpp"

#include <algorithm>
#include <iterator>

#include "base/invariant.hpp"

namespace shardbus::core {

// An erase takes a revision without an event, so it ends the tail.
void EventTail::apply(const store::EntityWrite& write, std::uint64_t epoch, std::int64_t time_ms) {
  invariant(kept().empty() || events_.back().revision == write.expected_revision,
            "a tail sees every commit of its entity");
  drop_to(write.remove_events_to);
  for (const store::Event& event : write.events) {
    if (!kept().empty() && events_.back().revision + 1 != event.revision) drop_to(event.revision);
    events_.push_back({event.revision, event.version, event.data, epoch, time_ms});
  }
  if (!kept().empty() && events_.back().revision != write.revision) drop_to(write.revision);
}

void EventTail::drop_to(std::uint64_t revision) {
  for (; dropped_ < events_.size() && events_[dropped_].revision <= revision; ++dropped_)
    std::string().swap(events_[dropped_].data);
  if (dropped_ <= kept().size()) return;
  const auto first = events_.begin() + static_cast<std::ptrdiff_t>(std::exchange(dropped_, 0));
  events_ = std::vector(std::make_move_iterator(first), std::make_move_iterator(events_.end()));
}

std::optional<JournalSlice> EventTail::read(const JournalRange& range) const {
  const std::span<const store::Event> all = kept();
  if (range.backwards || all.empty() || range.lowest < all.front().revision ||
      range.lowest > std::min(range.highest, all.back().revision))
    return std::nullopt;
  JournalSlice slice{.revision = all.back().revision};
  const std::size_t count = std::min(range.highest, slice.revision) - range.lowest + 1;
  slice.events.reserve(std::min<std::size_t>(count, range.limit));
  std::size_t bytes = 0;
  for (const store::Event& event : all.subspan(range.lowest - all.front().revision, count)) {
    if (!range.takes_more(slice.events.size(), bytes)) break;
    bytes += slice.events.emplace_back(event).data.size();
  }
  return slice;
}

}  // namespace shardbus::core

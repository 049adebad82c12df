// A copy of the end of one entity's journal.
#pragma once

#include <optional>
#include <span>

#include "base/model/journal.hpp"

namespace shardbus::core {

// It is empty, or has the newest committed events without a gap. So if it is given each of the
// entity's commits, whatever it answers is what the store would answer.
class EventTail {
 public:
  // `epoch` and `time_ms` are what the store has put into the write's events.
  void apply(const store::EntityWrite& write, std::uint64_t epoch, std::int64_t time_ms);
  // Up to and including this revision.
  void drop_to(std::uint64_t revision);
  // Nothing unless the range goes forwards from an event that is here. The slice lacks `has_state`.
  [[nodiscard]] std::optional<JournalSlice> read(const JournalRange& range) const;

 private:
  [[nodiscard]] std::span<const store::Event> kept() const {
    return std::span(events_).subspan(dropped_);
  }

  std::vector<store::Event> events_;
  std::size_t dropped_ = 0;  // at the front; they are removed in bulk
};

}  // namespace shardbus::core

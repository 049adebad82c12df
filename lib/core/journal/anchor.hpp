// Stands in for a missing event, so that a cursor can name its revision (lib/wire/EVENTS.md).
#pragma once

#include "base/model/subscription.hpp"
#include "wire/events_codec.hpp"

namespace shardbus::core {

// An anchor is committed after its revision, and before any reader has its cursor. So a database
// that has the anchor has the history in which that reader began, however it was copied.
// An entity keeps only its latest one.
struct Anchor {
  static std::optional<Anchor> decode(std::string_view payload);
  // Takes it out of an entity's stored reminders. An unreadable one counts as none, which costs its
  // readers an error.
  static std::optional<Anchor> take(std::vector<store::Reminder>& rows);
  [[nodiscard]] store::Reminder row() const;
  [[nodiscard]] wire::EventPosition cursor() const {
    return wire::EventPosition::of_missing(revision, time_ms);
  }

  std::uint64_t revision = 0;
  std::int64_t time_ms = 0;  // tells it from that of another history
};

inline bool is_anchor_row(const store::Reminder& row) {
  return row.name == kAnchorName && is_position_row(row);
}

}  // namespace shardbus::core

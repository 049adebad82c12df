// What the node and its store need to read an entity's events for others (lib/wire/EVENTS.md).
#pragma once

#include "shardbus/store.hpp"

namespace shardbus {

// The node that takes a follower's ask sends this on to the entity's owner.
inline constexpr std::string_view kEventsMethod = "$events";

// Of the row of `reminders` that holds an entity's core::Anchor.
inline constexpr std::string_view kAnchorName = "\xff@anchor";

// The first `limit` events from one end of a range of revisions, which includes both ends.
struct JournalRange {
  // A slice ends with the event that takes it past this size, but not with its first one.
  static constexpr std::size_t kBytes = std::size_t{256} << 10;

  [[nodiscard]] bool takes_more(std::size_t events, std::size_t bytes) const {
    return events < limit && (events < 2 || bytes <= kBytes);
  }

  [[nodiscard]] bool needs_entity(const std::vector<store::Event>& found) const {
    return !events_suffice || found.empty() || found.front().revision != lowest;
  }

  store::EntityKey entity{};
  std::uint64_t lowest = 0, highest = 0;
  std::uint32_t limit = 0;
  bool backwards = false;
  // A slice that begins with the event `lowest` may lack the entity's `revision`.
  bool events_suffice = false;
  bool with_anchor = false;
};

// As of one moment.
struct JournalSlice {
  std::uint64_t revision = 0;  // of the entity
  bool has_state = false;      // it may be wrong if the slice begins with the event `lowest`
  std::vector<store::Event> events{};
  Status fault{};  // store_corrupt: one of them is damaged
  // The payload of that row, if it was asked for and exists. It may be from a later moment.
  std::string anchor{};
};

// When a commit finds out its time. `if_cheap`: unless that costs more than reading its events.
enum class TimeWanted : std::uint8_t { never, if_cheap, always };

// A second base of each built-in database. Threads and callbacks are as for the Store.
class JournalReader {
 public:
  virtual ~JournalReader() = default;
  // Reads no state, so its cost does not depend on the size of an entity.
  virtual void read_journals(std::vector<JournalRange> ranges,
                             Store::Done<std::vector<JournalSlice>> done) = 0;
  // Like Store::commit, and `now_ms` is the time of the commit's events, even for a repeat. That is
  // 0 if it is unknown, and may be if it is not wanted.
  virtual void commit_with_time(std::shared_ptr<const store::Commit> commit, TimeWanted wanted,
                                Store::Done<Store::Timed<store::Outcome>> done) = 0;
};

}  // namespace shardbus

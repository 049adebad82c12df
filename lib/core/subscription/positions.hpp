// What a source and a receiver store about their subscription, and what they send each other.
// SUBSCRIPTIONS.md has the formats.
#pragma once

#include "base/model/subscription.hpp"
#include "base/model/worker_deaths.hpp"
#include "core/subscription/state_periods.hpp"
#include "wire/events_codec.hpp"

namespace shardbus::subscription {

// How far a receiver has come in one source. It changes only in the commit of the handler that has
// run, and only if the delivery names its present value.
struct Cursor {
  static std::optional<Cursor> decode(std::string_view bytes);
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] bool has_begun() const { return at.has_revision(); }
  // A revision without an epoch and a time matches any cursor with that revision.
  [[nodiscard]] bool matches(const Cursor& other) const;
  [[nodiscard]] bool is_repeating() const { return high_water.revision > at.revision; }
  // How much of the source's history the receiver's state rests on.
  [[nodiscard]] const wire::EventPosition& furthest() const {
    return is_repeating() ? high_water : at;
  }
  // A move back to a revision keeps `furthest` as the high-water mark. Starting again drops it.
  [[nodiscard]] Cursor moved_to(const wire::EventPosition& position) const;
  friend bool operator==(const Cursor&, const Cursor&) = default;

  // Past an erase or a loss, it is a revision with the epoch and time of the last event.
  wire::EventPosition at{wire::EventPosition::Kind::oldest};
  // These two keep a delayed delivery from matching once the cursor has gone back.
  std::uint64_t generation = 0;  // see Subscription
  std::uint64_t resets = 0;
  // Where it was before a replay without a notice, until it is there again. Otherwise it is empty.
  wire::EventPosition high_water{};
};

// Why a source is parked.
struct Failure {
  // By the store's clock. A receiver that came at `attached_ms` may have a fix, and need not wait.
  [[nodiscard]] std::int64_t retry_ms(std::int64_t attached_ms) const;
  friend bool operator==(const Failure&, const Failure&) = default;

  std::uint64_t revision = 0;
  std::string notice{};  // its kind, unless an event has failed
  std::uint32_t attempts = 0;
  WorkerDeaths deaths{};
  std::int64_t time_ms = 0;  // of the last attempt; 0 if an operator wants the next one now
  bool skips = false;        // an operator has given this revision up
  std::string error{};
  std::uint64_t generation = 0;  // of the subscription, at the last attempt
};

// A source has one for each subscription that may lack some of its events. It is committed with the
// first of them.
struct Mark {
  static constexpr std::uint64_t kSparedMax = 10'000'000;
  static constexpr std::uint64_t kTrimStep = 16384;  // so that a long backlog stalls no commit
  static constexpr milliseconds kSparedFor = std::chrono::days(14);

  static std::optional<Mark> decode(std::int64_t due_ms, std::string_view payload);
  // The rows of one subscription, oldest first.
  static BacklogQuery query(const std::string& source, std::uint32_t number);
  [[nodiscard]] store::Reminder row() const;
  // How far the events may be trimmed now, at most to `wanted`.
  [[nodiscard]] std::uint64_t trim_limit(std::uint64_t wanted, std::int64_t now_ms) const;
  // Returns whether the mark has changed.
  bool note_trim(std::uint64_t wanted, std::uint64_t allowed);
  [[nodiscard]] std::uint64_t last_erase() const { return std::max(erased, prior_erase); }
  friend bool operator==(const Mark&, const Mark&) = default;

  std::string receiver{};
  std::uint32_t number = 0;  // of the subscription
  std::int64_t since_ms = 0;
  std::uint64_t acknowledged = 0;  // a revision; 0 if the receiver may lack any event
  std::uint64_t intact = 0;        // it has let nothing after this revision be trimmed
  std::uint64_t trim_to = 0;       // once the events are delivered
  bool trimmed = false;            // a snapshot may have removed events up to `intact`
  bool overflowed = false;         // undelivered events have been trimmed
  std::optional<Failure> failure{};
  std::uint64_t erased = 0;  // of the last erase or purge under this mark, or just before it
  // Of the last known erase before the mark, or of a purge under it. 0 if there is none.
  std::uint64_t prior_erase = 0;
  StatePeriods states{};  // that were written under this mark
};

// After which revision a receiver began. When it begins again, this tells a loss from what it never
// wanted. For a subscription that wants every event, a source needs one only once it is erased.
struct Origin {
  static std::string name_for(std::string_view receiver_type, std::string_view receiver_id);
  static std::optional<Origin> decode(const store::Reminder& row);
  [[nodiscard]] store::Reminder row() const;
  // Another `after` replaces a provisional one.
  [[nodiscard]] bool holds_for(SubscriptionSpec::After wanted) const {
    return !provisional || after == wanted;
  }
  // No receiver that takes this one's place is owed the events up to here.
  [[nodiscard]] std::uint64_t settled() const { return std::max(revision, delivered); }
  friend bool operator==(const Origin&, const Origin&) = default;

  std::string name{};
  std::uint64_t revision = 0;
  SubscriptionSpec::After after{};  // which has chosen it
  // The receiver has not begun. It may begin earlier, but is owed all events after the revision.
  bool provisional = false;
  std::uint64_t delivered = 0;  // or skipped, or reported as lost
  bool is_unsaved = false;      // its row lacks that
};
inline bool is_origin_row(const store::Reminder& row) {
  return row.due_ms == kPositionRowsFrom + 1;
}

// The name of a receiver's row for one source.
std::string cursor_name(std::string_view source, std::string_view id);
store::Reminder cursor_row(const std::string& name, const Cursor& cursor);
inline bool is_cursor_row(const store::Reminder& row) {
  return row.due_ms == kPositionRowsFrom;
}

// The method of a delivery that runs no handler.
inline constexpr std::string_view kControlMethod = "$subscription";

// The header `$event`. Its name points into that.
struct Delivery {
  enum class Kind : std::uint8_t {
    advance,  // to a receiver, as is the next
    probe,
    mark,  // to a source, as are the rest
    retry,
    skip,
    trim,             // its answer is not empty if there is more to do
    mark_if_missing,  // marks only a source that has no commit, as after a restore
  };

  static std::optional<Delivery> decode(std::string_view raw);
  // The type that it comes from, if it goes to a receiver.
  [[nodiscard]] std::string_view source() const;
  // All headers of its ask. `deaths`: see Failure.
  [[nodiscard]] std::string headers(const store::Timeline& sender = {},
                                    std::uint32_t deaths = 0) const;

  Kind kind = Kind::advance;
  std::string_view name{};  // of the cursor, or for a source, of the receiving type
  Cursor from{}, to{};      // a skip names its revision in `to`
};

// The payloads of the receiver's two methods.
std::string packed_event(const store::Event& event, std::string_view source_id,
                         wire::EntityTag source);
std::string packed_notice(std::string_view kind, std::string_view source_id,
                          std::uint64_t revision);

}  // namespace shardbus::subscription

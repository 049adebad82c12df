// Decides what a source sends to its receiver next, from the receiver's cursor and the journal.
#pragma once

#include "core/subscription/positions.hpp"
#include "core/subscription/registry.hpp"

namespace shardbus::subscription {

// What a source has found out since it was loaded. None of it is stored.
struct Progress {
  // A search backwards for the last event before a time.
  struct Search {
    std::int64_t before_ms = 0;
    std::uint64_t highest = 0;  // the next revision to look at, or the result
    bool done = false;
    wire::EventPosition found{};
  };

  // Whether the history is still the receiver's, if the event at its cursor cannot show that.
  enum class Check : std::uint8_t { none, reading, fits, differs };

  // The cursor that the receiver has if nothing unusual has happened.
  static Progress presumed(const Subscription& subscription, const Mark& mark);
  void confirm(const Cursor& reported);
  // What it has concluded from earlier reads may no longer hold.
  void forget_reads() {
    search.reset();
    check = Check::none;
    rewinds = is_before_hole = false;
  }

  Cursor cursor{};
  bool confirmed = false;    // by the receiver
  std::uint32_t limit = 32;  // of the events that are sent together
  std::optional<Search> search{};
  Check check = Check::none;
  bool rewinds = false;         // it looks for the start of a replay that has no notice
  bool is_before_hole = false;  // the revision after the cursor's event has none
};

struct Source {
  const Subscription& subscription;
  const Mark& mark;
  std::uint64_t committed = 0;  // its revision when the read began
  const Origin* origin = nullptr;
};

struct Plan {
  enum class Kind : std::uint8_t {
    read,    // again, because the progress has changed
    probe,   // ask the receiver for its cursor
    events,  // send them
    jump,    // have the cursor become `to`, by the handler of notices if there is one for `notice`
    park,
    rest,  // the receiver lacks nothing
  };

  // The receiver's cursor once it has applied so many deliveries, at least one.
  [[nodiscard]] Cursor after(std::size_t applied) const;

  Kind kind = Kind::read;
  // It rests on what the store lacks, which is true only for the shard's current owner.
  bool needs_lease_check = false;
  std::uint64_t revision = 0;  // the first that it concerns
  Cursor to{};
  std::vector<store::Event> events{};
  std::string_view notice{};
  Status error{};
  std::optional<Origin> origin{};  // without its name; committed with the check of the lease
};

// What to read next, without its entity.
JournalRange next_range(const Progress& progress, std::uint64_t committed);

// `slice` is what the store had in that range. Events continue the cursor without a gap. A jump
// passes over lost events only with a notice, or because an operator has skipped them.
Plan plan_delivery(const Source& source, Progress& progress, JournalSlice slice);

}  // namespace shardbus::subscription

// Asks that wait for their answer: a slab of slots, each completed exactly once.
//
// Invariant: a slot number names one ask for ever (its index is reused under a new number), so a
// late or repeated answer finds nothing and is counted. `Origin` is what the caller needs to
// answer.
//
// Whoever knows a number can answer its ask. With a source of secret numbers, each is 53 random
// bits; otherwise it counts up, which is cheaper.
#pragma once

#include <tsl/robin_map.h>
#include <algorithm>
#include <cassert>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "core/delivery/deadlines.hpp"

namespace shardbus::core {

template <class Origin>
class PendingAsks {
 public:
  struct Ask {
    Origin origin{};
    NodeKey target;  // who has it now; kNoNode: not sent yet
    Time deadline{};
  };

  explicit PendingAsks(std::uint32_t limit, std::function<std::uint64_t()> secret_numbers = {})
      : limit_(limit < kIndexMask ? limit : kIndexMask), draw_(std::move(secret_numbers)) {}

  [[nodiscard]] bool full() const { return open_ >= limit_; }
  // Opens a slot. Not when full: refuse the ask with `overloaded` then.
  std::uint64_t open(Ask ask) { return open(std::move(ask.origin), ask.target, ask.deadline); }
  std::uint64_t open(Origin&& origin, NodeKey target, Time deadline) {
    const auto [slot, ask] = open(target, deadline);
    ask.origin = std::move(origin);
    return slot;
  }
  struct Opened {
    std::uint64_t slot;
    Ask& ask;
  };
  // To be filled where it stands: the origin is what an earlier ask left there. `until`: when
  // `expire` takes it, if later than the ask's own deadline.
  Opened open(NodeKey target, Time deadline, Time until = {}) {
    std::uint32_t index = 0;
    if (!free_.empty()) {
      index = free_.back();
      free_.pop_back();
    } else {
      index = static_cast<std::uint32_t>(slots_.size());
      // A burst skips the small doublings, each of which would copy into fresh pages.
      if (index == 256) slots_.reserve(std::min(limit_, 16384U));
      slots_.emplace_back().number = kFirstLife | index;
    }
    Slot& slot = slots_[index];
    if (draw_) [[unlikely]]
      slot.number = draw_number(index);
    slot.open = true;
    deadlines_.arm(index, std::max(deadline, until));
    slot.ask.target = target;
    slot.ask.deadline = deadline;
    ++open_;
    return {number(index), slot.ask};
  }

  // The ask of an open slot, or null.
  Ask* find(std::uint64_t slot) {
    const std::uint32_t index = index_of(slot);
    if (index >= slots_.size() || !slots_[index].open || number(index) != slot) return nullptr;
    return &slots_[index].ask;
  }

  // The ask of a slot that is open for certain.
  Ask& at(std::uint64_t slot) {
    assert(find(slot) != nullptr);
    return slots_[index_of(slot)].ask;
  }

  // Moves the instant at which `expire` takes an open slot; `Ask::deadline` stays.
  void wait_until(std::uint64_t slot, Time until) {
    if (find(slot) == nullptr) return;
    const std::uint32_t index = index_of(slot);
    deadlines_.cancel(index);
    deadlines_.arm(index, until);
  }

  // Takes the ask out of its slot; nothing if it was completed before.
  std::optional<Ask> close(std::uint64_t slot) {
    if (find(slot) == nullptr) return std::nullopt;
    return take(index_of(slot));
  }
  // As close, for an open slot whose ask has been read where it stands.
  void drop(std::uint64_t slot) { release(index_of(slot)); }

  // Takes every ask whose deadline has passed. `done` may open and close slots: an ask that it
  // closes is not taken again, and one that it opens is not taken now.
  template <class Done>
  void expire(Time now, Done done) {
    expired_.clear();
    deadlines_.expire(now, expired_);
    std::vector<std::uint64_t> due;
    due.reserve(expired_.size());
    for (const std::uint32_t index : expired_) due.push_back(number(index));
    take_all(due, done);
  }

  // Takes every ask for which `matches` holds, in the order of slots; as for expire.
  template <class Matches, class Done>
  void close_if(Matches matches, Done done) {
    if (open_ > 0) take_all(find_all(matches), done);
  }

  template <class Matches>
  [[nodiscard]] std::vector<std::uint64_t> find_all(Matches matches) const {
    std::vector<std::uint64_t> matching;
    for (std::uint32_t index = 0; index < slots_.size(); ++index) {
      if (slots_[index].open && matches(slots_[index].ask)) matching.push_back(number(index));
    }
    return matching;
  }

  template <class Matches>
  [[nodiscard]] bool any(Matches matches) const {
    if (open_ == 0) return false;
    for (const Slot& slot : slots_) {
      if (slot.open && matches(slot.ask)) return true;
    }
    return false;
  }

  [[nodiscard]] Time next_deadline(Time now) const { return deadlines_.next(now); }
  [[nodiscard]] std::size_t size() const { return open_; }

 private:
  static constexpr std::uint32_t kIndexBits = 24;
  static constexpr std::uint32_t kIndexMask = (1U << kIndexBits) - 1;
  static constexpr std::uint64_t kFirstLife = std::uint64_t{1} << kIndexBits;
  struct Slot {
    std::uint64_t number = 0;
    bool open = false;
    Ask ask;
  };

  [[nodiscard]] std::uint64_t number(std::uint32_t index) const { return slots_[index].number; }
  [[nodiscard]] std::uint32_t index_of(std::uint64_t slot) const {
    if (draw_) [[unlikely]]
      return look_up(slot);
    return static_cast<std::uint32_t>(slot & kIndexMask);
  }
  [[nodiscard, gnu::noinline]] std::uint32_t look_up(std::uint64_t slot) const {
    const auto found = indexes_.find(slot);
    return found == indexes_.end() ? kIndexMask : found->second;
  }
  [[gnu::noinline]] std::uint64_t draw_number(std::uint32_t index) {
    indexes_.erase(number(index));
    for (;;) {
      const std::uint64_t drawn = draw_() & kMaxWireInteger;
      if (drawn >= kFirstLife && indexes_.emplace(drawn, index).second) return drawn;
    }
  }
  template <class Done>
  void take_all(const std::vector<std::uint64_t>& numbers, Done& done) {
    for (const std::uint64_t slot : numbers) {
      if (find(slot) != nullptr) done(*take(index_of(slot)));
    }
  }
  std::optional<Ask> take(std::uint32_t index) {
    release(index);
    return std::move(slots_[index].ask);
  }
  void release(std::uint32_t index) {
    Slot& slot = slots_[index];
    deadlines_.cancel(index);
    slot.open = false;
    if (!draw_) [[likely]] {
      slot.number += kFirstLife;
      if (slot.number > kMaxWireInteger) slot.number = kFirstLife | index;
    }
    free_.push_back(index);
    --open_;
  }

  std::uint32_t limit_;
  std::function<std::uint64_t()> draw_;
  tsl::robin_map<std::uint64_t, std::uint32_t> indexes_;  // of each slot's last drawn number
  std::vector<Slot> slots_;
  std::vector<std::uint32_t> free_;
  std::vector<std::uint32_t> expired_;
  Deadlines deadlines_;
  std::size_t open_ = 0;
};

}  // namespace shardbus::core

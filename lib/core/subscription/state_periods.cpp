#include "core/subscription/state_periods.hpp"

#include <algorithm>

namespace shardbus::subscription {

bool StatePeriods::note_state(std::uint64_t revision) {
  if (is_open()) return false;
  periods_.push_back({.first = revision});
  if (periods_.size() > kMax) {
    periods_[1].first = periods_[0].first;
    periods_.erase(periods_.begin());
  }
  return true;
}

bool StatePeriods::note_other(std::uint64_t revision) {
  if (!is_open()) return false;
  periods_.back().last = revision - 1;
  return true;
}

bool StatePeriods::overlaps(std::uint64_t lowest, std::uint64_t highest) const {
  return std::ranges::any_of(periods_, [=](const Period& one) {
    return std::max(lowest, one.first) <= (one.last == 0 ? highest : std::min(highest, one.last));
  });
}

std::optional<StatePeriods::Period> StatePeriods::gap_after(std::uint64_t revision) const {
  std::uint64_t first = revision + 1;
  for (const Period& one : periods_) {
    if (first < one.first) return Period{first, one.first - 1};
    if (one.last == 0) return std::nullopt;
    first = std::max(first, one.last + 1);
  }
  return Period{.first = first};
}

}  // namespace shardbus::subscription

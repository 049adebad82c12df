// Which revisions of a source are states, because its type stored no events for a time.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace shardbus::subscription {

// Runs of consecutive states, oldest first. Every state that was noted lies in one of them. No
// other revision does, unless there were more than kMax runs: then the oldest two become one.
class StatePeriods {
 public:
  static constexpr std::size_t kMax = 16;

  struct Period {
    friend bool operator==(const Period&, const Period&) = default;

    std::uint64_t first = 0;
    std::uint64_t last = 0;  // 0 if it has no end yet
  };

  StatePeriods() = default;
  explicit StatePeriods(std::vector<Period> periods) : periods_(std::move(periods)) {}

  // `revision` is about to be written. Both return whether the periods have changed.
  bool note_state(std::uint64_t revision);
  bool note_other(std::uint64_t revision);
  // Whether one of these revisions lies in a period.
  [[nodiscard]] bool overlaps(std::uint64_t lowest, std::uint64_t highest) const;
  // The first revisions after `revision` that lie in no period, up to the next period.
  [[nodiscard]] std::optional<Period> gap_after(std::uint64_t revision) const;
  [[nodiscard]] const std::vector<Period>& all() const { return periods_; }
  friend bool operator==(const StatePeriods&, const StatePeriods&) = default;

 private:
  [[nodiscard]] bool is_open() const { return !periods_.empty() && periods_.back().last == 0; }

  std::vector<Period> periods_;
};

}  // namespace shardbus::subscription

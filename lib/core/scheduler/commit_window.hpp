// Keeps the commits of a database short when that database is the limit. Calls then wait before
// their handlers, where they can still be refused, and not in an ever larger commit.
#pragma once

#include <array>
#include <cstdint>

#include "base/time.hpp"

namespace shardbus::core {

// It limits nothing until a commit is slow, and not for long if smaller commits are just as slow.
class CommitWindow {
 public:
  [[nodiscard]] bool limits() const { return rows_ < kUnlimited; }
  [[nodiscard]] bool has_room() const { return !limits() || taken_ < rows_; }
  // A turn starts that may add a row to the next commit.
  void take() { ++taken_; }

  void on_sent() {
    taken_ = 0;
    busy_ = used_ = true;
  }
  // With 0 rows if it has failed.
  void on_ended(std::int64_t rows, Duration took);
  // Call it regularly: the turns that were let in may be slow, or write nothing.
  void review();
  // For a write that is ready now: the commit in flight, and its own.
  [[nodiscard]] Duration latency() const { return last_ + before_last_; }

 private:
  static constexpr std::int64_t kUnlimited = 1 << 16, kLeastRows = 2;

  std::int64_t rows_ = kUnlimited;
  std::int64_t taken_ = 0;
  bool busy_ = false, used_ = false;
  Duration last_{}, before_last_{};
  std::array<Duration, 4> row_times_{Duration::max(), Duration::max(), Duration::max()};
  Duration fixed_{};  // what any commit takes, as far as that has shown
  struct Sample {
    std::int64_t rows = 0;
    Duration took{};
  } first_slow_;  // of consecutive slow commits
};

}  // namespace shardbus::core

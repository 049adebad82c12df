#include "core/scheduler/commit_window.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::core {

void CommitWindow::on_ended(std::int64_t rows, Duration took) {
  busy_ = false;
  if (rows == 0) return;
  before_last_ = std::exchange(last_, took);
  std::shift_right(row_times_.begin(), row_times_.end(), 1);
  row_times_[0] = std::max(took / rows, Duration(1));
  const bool no_faster = rows <= std::max(first_slow_.rows * 2 / 3, kLeastRows) &&
                         took >= first_slow_.took * 7 / 8 && first_slow_.rows > 0;
  fixed_ = no_faster ? took : std::min(fixed_, took);
  const Duration target = std::max<Duration>(std::chrono::milliseconds(400), 4 * fixed_);
  // The best of the last commits counts, because a stall says nothing about the cost of a row.
  std::int64_t fitting = target / std::ranges::min(row_times_);
  if (took <= target) {
    first_slow_ = {};
    fitting = std::max(fitting, 2 * rows);  // only a larger commit shows whether it takes longer
    // A short or tiny commit is mostly overhead.
    if (took < target / 8 || rows < 2 * kLeastRows) fitting = std::max(fitting, rows_ + rows_ / 8);
  } else if (first_slow_.rows < rows) {
    first_slow_ = {rows, took};
  }
  rows_ = std::clamp(fitting, kLeastRows, kUnlimited);
}

void CommitWindow::review() {
  if (busy_ || std::exchange(used_, false) || has_room()) return;
  taken_ = 0;
  rows_ = std::min(2 * rows_, kUnlimited);
}

}  // namespace shardbus::core

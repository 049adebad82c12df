#include "core/scheduler/commit_window.hpp"

#include <algorithm>
#include <utility>

namespace shardbus::core {

void CommitWindow::on_ended(std::int64_t rows, Duration took) {
  busy_ = false;
  if (rows == 0) return;
  last_ = took = std::max<Duration>(took, std::chrono::microseconds(1));
  const bool no_faster = rows <= std::max(first_slow_.rows / 2, kLeastRows) &&
                         took >= first_slow_.took * 3 / 4 && first_slow_.rows > 0;
  fixed_ = no_faster ? took : std::min(fixed_, took);
  const Duration target = std::max<Duration>(std::chrono::milliseconds(400), 4 * fixed_);
  const std::int64_t fitting = std::clamp(rows * target / took, kLeastRows, kUnlimited);
  if (took <= target) {
    first_slow_ = {};
    rows_ = std::max(rows_, fitting);
    return;
  }
  if (first_slow_.rows < rows) first_slow_ = {rows, took};
  rows_ = fitting;
}

void CommitWindow::review() {
  if (busy_ || std::exchange(used_, false)) return;
  taken_ = 0;
  rows_ = std::min(2 * rows_, kUnlimited);
}

}  // namespace shardbus::core

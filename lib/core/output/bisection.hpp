// Finds the writes for which a database has refused a commit.
#pragma once

#include <algorithm>
#include <cstddef>
#include <limits>

#include "base/invariant.hpp"

namespace shardbus::core {

// The caller commits the first `limit()` of the remaining writes, and reports the result. A write
// is blamed only if it was refused alone. One among n is found within 2 + log2(n) further commits,
// and each refused write that directly follows two others costs one commit.
class Bisection {
 public:
  [[nodiscard]] std::size_t limit() const {
    if (blamed_in_a_row_ > 1) return 1;
    if (suspects_ == 0) return std::numeric_limits<std::size_t>::max();
    return std::max<std::size_t>(1, suspects_ / 2);
  }
  void on_committed(std::size_t writes) {
    suspects_ -= std::min(suspects_, writes);
    blamed_in_a_row_ = 0;
  }
  // True: the one write is to blame, and must be left out from now on.
  [[nodiscard]] bool on_refused(std::size_t writes) {
    invariant(writes > 0 && writes <= limit(), "a refused commit kept to the limit");
    suspects_ = writes == 1 ? 0 : writes;
    if (writes == 1) ++blamed_in_a_row_;
    return writes == 1;
  }

 private:
  std::size_t suspects_ = 0;  // so many of the first writes include a refused one
  std::size_t blamed_in_a_row_ = 0;
};

}  // namespace shardbus::core

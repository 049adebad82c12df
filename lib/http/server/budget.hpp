// The limit on the bytes that all connections of a server buffer together.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

namespace shardbus::http {

struct Budget {
  explicit Budget(std::size_t bytes) : limit(bytes) {}
  const std::size_t limit;
  std::atomic<std::size_t> used{0};
};

// Threads: one at a time. Reservations of one budget may be on different threads.
class Reservation {
 public:
  explicit Reservation(std::shared_ptr<Budget> budget) : budget_(std::move(budget)) {}
  Reservation(Reservation&& other) noexcept
      : budget_(std::move(other.budget_)), bytes_(std::exchange(other.bytes_, 0)) {}
  ~Reservation() { release(); }

  // False: it does not fit, and nothing is reserved any more. Small amounts always fit, so that
  // large transfers cannot shut out ordinary calls; the number of connections bounds their sum.
  [[nodiscard]] bool resize(std::size_t bytes) {
    constexpr std::size_t kAlwaysFits = 4096;
    release();
    if (bytes <= kAlwaysFits) return true;
    bytes_ = bytes;
    if (budget_->used.fetch_add(bytes) >= budget_->limit) release();
    return bytes_ != 0;
  }
  void release() {
    if (bytes_ != 0) budget_->used -= std::exchange(bytes_, 0);
  }

 private:
  std::shared_ptr<Budget> budget_;
  std::size_t bytes_ = 0;
};

}  // namespace shardbus::http

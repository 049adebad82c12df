// The calls that wait for the threads of one lane.
#pragma once

#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <vector>

#include "store/session_store.hpp"

namespace shardbus::store {

class CallQueue {
 public:
  static constexpr std::size_t kCallsMax = 4096;
  static constexpr std::size_t kBytesMax = 1U << 30;  // the last call may exceed it

  // Finishes the call with an error if the queue is full or closed.
  void push(std::shared_ptr<Call> call) {
    std::unique_lock lock(mutex_);
    if (closed_ || calls_.size() >= kCallsMax || bytes_ >= kBytesMax) {
      const char* reason = closed_ ? "the store is closed" : "too many calls wait for the store";
      lock.unlock();
      return call->finish({Errc::store_unavailable, reason});
    }
    bytes_ += call->bytes();
    calls_.push_back(std::move(call));
    if (idle_.empty()) return;
    const auto last = std::move(idle_.back());
    idle_.pop_back();
    lock.unlock();
    last->notify_one();
  }

  // Blocks. Null once the queue is closed and empty.
  std::shared_ptr<Call> pop() {
    std::unique_lock lock(mutex_);
    while (!closed_ && calls_.empty()) {
      const auto own = idle_.emplace_back(std::make_shared<std::condition_variable>());
      own->wait(lock);
      std::erase(idle_, own);
    }
    if (calls_.empty()) return nullptr;
    auto call = std::move(calls_.front());
    calls_.pop_front();
    bytes_ -= call->bytes();
    return call;
  }

  void close() {
    const std::lock_guard lock(mutex_);
    closed_ = true;
    for (const auto& one : idle_) one->notify_one();
  }

  [[nodiscard]] std::size_t size() const {
    const std::lock_guard lock(mutex_);
    return calls_.size();
  }

 private:
  mutable std::mutex mutex_;
  // The thread that came last is woken first, because its caches are warm.
  std::vector<std::shared_ptr<std::condition_variable>> idle_;
  std::deque<std::shared_ptr<Call>> calls_;
  std::size_t bytes_ = 0;
  bool closed_ = false;
};

}  // namespace shardbus::store

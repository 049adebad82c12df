// Hands work from any thread to the thread of a server. It may outlive the server.
#pragma once

#include <mutex>
#include <utility>
#include <vector>

#include "os/wakeup.hpp"
#include "shardbus/function.hpp"

namespace shardbus::http {

// Each request has at most one task waiting, so the limit on connections bounds it.
class Mailbox {
 public:
  using Work = UniqueFunction<void()>;

  // After `close`, the work is dropped.
  void post(Work work) {
    std::unique_lock lock(mutex_);
    if (closed_) return;
    waiting_.push_back(std::move(work));
    const bool first = waiting_.size() == 1;
    lock.unlock();
    if (first) wakeup_.signal();
  }
  std::vector<Work> take() {
    wakeup_.clear();
    const std::lock_guard lock(mutex_);
    return std::exchange(waiting_, {});
  }
  void close() {
    std::vector<Work> dropped;  // outside the lock
    const std::lock_guard lock(mutex_);
    closed_ = true;
    dropped.swap(waiting_);
  }
  // Readable while work waits.
  [[nodiscard]] int descriptor() const { return wakeup_.descriptor(); }

 private:
  os::Wakeup wakeup_;
  std::mutex mutex_;
  std::vector<Work> waiting_;
  bool closed_ = false;
};

}  // namespace shardbus::http

// Threads for Context::blocking. They start on demand and stay until the node stops.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "runtime/shared/pool_use.hpp"
#include "shardbus/function.hpp"
#include "shardbus/status.hpp"

namespace shardbus::runtime {

// Threads: any. The queue is bounded by the handlers that wait for it.
class BlockingPool {
 public:
  explicit BlockingPool(std::size_t threads_max) : threads_max_(threads_max) {}
  ~BlockingPool() { stop(); }
  BlockingPool(const BlockingPool&) = delete;
  BlockingPool& operator=(const BlockingPool&) = delete;

  // Makes sure that it has a thread, without which `post` may never run its work. Errors:
  // exhausted.
  Status prepare();
  void post(UniqueFunction<void()> work);
  // Finishes what runs and drops what waits. Not from one of its threads.
  void stop();
  // Counts the threads that it may start.
  [[nodiscard]] PoolUse use();
  // True on a thread of any such pool.
  [[nodiscard]] static bool inside();

 private:
  Status add_thread();
  void run();

  const std::size_t threads_max_;
  std::mutex mutex_;  // guards the rest
  std::condition_variable signal_;
  std::deque<UniqueFunction<void()>> queue_;
  std::vector<std::thread> threads_;
  std::size_t busy_ = 0;
  BusyTime busy_time_;
  bool stopping_ = false;
};

}  // namespace shardbus::runtime

// Threads for monitoring requests, which wait for answers of the cluster.
#pragma once

#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "shardbus/function.hpp"
#include "transport/threads.hpp"

namespace shardbus::http {

// The destructor waits for running jobs, and drops the others.
class WorkQueue {
 public:
  ~WorkQueue() {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    signal_.notify_all();
    for (std::thread& thread : threads_) thread.join();
  }

  // Throws std::system_error if the process can have no more threads.
  void start(std::size_t threads) {
    while (threads_.size() < threads)
      threads_.push_back(transport::start_thread("sb-http", [this] { run(); }));
  }
  // False: too many are waiting.
  bool submit(UniqueFunction<void()> job) {
    constexpr std::size_t kWaitingMax = 48;
    const std::lock_guard lock(mutex_);
    if (jobs_.size() >= kWaitingMax) return false;
    jobs_.push_back(std::move(job));
    signal_.notify_one();
    return true;
  }

 private:
  void run() {
    for (;;) {
      std::unique_lock lock(mutex_);
      signal_.wait(lock, [this] { return stopping_ || !jobs_.empty(); });
      if (stopping_) return;
      UniqueFunction<void()> job = std::move(jobs_.front());
      jobs_.pop_front();
      lock.unlock();
      job();
    }
  }

  std::mutex mutex_;
  std::condition_variable signal_;
  std::deque<UniqueFunction<void()>> jobs_;
  bool stopping_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace shardbus::http

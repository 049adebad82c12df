// One queue of handlers, run one at a time on the lane's own thread.
//
// A handler in a blocking ask may be waiting for a job of its own lane. While it waits, spare
// threads therefore run the jobs that are marked as awaited, and only those.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>
#include <vector>

#include "runtime/shared/pool_use.hpp"
#include "shardbus/function.hpp"

namespace shardbus::runtime {

// Threads: any.
class Lane {
 public:
  // `awake`: no job starts while it says no. `finish` receives the `done` of each job.
  Lane(std::function<bool()> awake, std::function<void(UniqueFunction<void()>)> finish);
  ~Lane() { stop(); }
  Lane(const Lane&) = delete;
  Lane& operator=(const Lane&) = delete;

  void post(UniqueFunction<void()> work, UniqueFunction<void()> done, bool awaited);
  // Starts no further job.
  void begin_stop() {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  // Finishes what runs and drops what waits. Not from one of its threads.
  void stop();
  // Adds this lane, as one thread.
  void add_use(PoolUse& use);
  // The lane of this thread, or null.
  [[nodiscard]] static Lane* current();

  // Marks this thread's job, if it has one, as waiting for a reply.
  class Blocked {
   public:
    Blocked();
    ~Blocked();
    Blocked(const Blocked&) = delete;
    Blocked& operator=(const Blocked&) = delete;
  };

 private:
  struct Job {
    UniqueFunction<void()> work;
    UniqueFunction<void()> done;
    std::uint64_t number = 0;
  };

  std::deque<Job>* next_queue(bool spare);
  void dispatch();
  void set_own_busy(bool busy);
  void run(bool spare);

  std::function<bool()> awake_;
  std::function<void(UniqueFunction<void()>)> finish_;
  std::mutex mutex_;  // guards the rest
  std::condition_variable own_signal_, spare_signal_, return_signal_;
  std::deque<Job> plain_, awaited_;
  std::vector<std::thread> threads_;
  std::uint64_t posted_ = 0;
  std::uint32_t running_ = 0, returning_ = 0, idle_spares_ = 0;
  BusyTime busy_time_;
  bool own_busy_ = false;
  bool stopping_ = false;
};

}  // namespace shardbus::runtime

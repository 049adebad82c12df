// Threads for handlers that block or compute.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <thread>
#include <vector>

#include "runtime/backends/executor.hpp"
#include "runtime/shared/pool_use.hpp"

namespace shardbus::runtime {

// Any free thread takes the next ready shard from a fair queue. The mailboxes bound that queue: an
// entity has one step here at a time, which the node can take back until it starts.
//
// A handler in a blocking ask may be waiting for a job that needs its shard or its thread. So
// awaited jobs, and only those, run in its place meanwhile, if need be on a spare thread.
//
// Threads: any.
class HandlerThreads final : public Executor {
 public:
  // `awake`: no job starts while it says no. `finish` receives the `done` of each job.
  HandlerThreads(std::uint32_t threads, std::function<bool()> awake,
                 std::function<void(UniqueFunction<void()>)> finish);
  ~HandlerThreads() override { stop(); }
  HandlerThreads(const HandlerThreads&) = delete;
  HandlerThreads& operator=(const HandlerThreads&) = delete;

  void post(Source source, UniqueFunction<void()> work, UniqueFunction<void()> done) override;
  [[nodiscard]] std::uint32_t threads() const override { return size_; }
  [[nodiscard]] bool has_idle_thread() const override { return sleeping_ > 0; }
  [[nodiscard]] PoolUse use();
  // Finishes what runs and drops what waits. Not from one of its threads.
  void stop();
  // Whether this thread belongs to any such pool.
  [[nodiscard]] static bool inside() { return current().pool != nullptr; }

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
  };
  struct Strand;
  // The jobs of one shard and class.
  struct Jobs {
    Strand* strand = nullptr;
    core::Flow flow;
    Duration* usual = nullptr;  // time of a job in that flow
    std::list<Job> waiting;
    core::FairQueue<Jobs>::Place place;
    bool passed_over = false;  // its turn came while its shard was busy
  };
  struct Strand {
    std::array<Jobs, 3> by_class;
    std::uint32_t running = 0, blocked = 0, returning = 0;
  };
  struct Current {
    HandlerThreads* pool = nullptr;
    Strand* strand = nullptr;
  };

  static Current& current();
  static bool may_start(const Jobs& jobs);
  void offer(Strand& strand);
  Jobs* take(bool spare);
  void wake();
  void serve(bool spare);
  void run(Jobs& jobs, bool spare, std::unique_lock<std::mutex>& lock);

  const std::uint32_t size_;
  std::function<bool()> awake_;
  std::function<void(UniqueFunction<void()>)> finish_;
  std::atomic<std::uint32_t> sleeping_{0};  // without spares
  std::mutex mutex_;                        // guards the rest
  std::condition_variable own_signal_, spare_signal_, return_signal_;
  core::FairQueue<Jobs> ready_;
  std::map<std::pair<std::uint32_t, std::uint32_t>, Strand> strands_;  // by type and shard
  std::map<core::Flow, Duration> usual_;
  std::vector<std::thread> threads_;
  std::uint64_t queued_ = 0;
  std::uint32_t own_busy_ = 0, running_ = 0, returning_ = 0, idle_spares_ = 0;
  BusyTime busy_time_;
  bool stopping_ = false;
};

}  // namespace shardbus::runtime

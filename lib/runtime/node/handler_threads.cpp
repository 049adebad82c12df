#include "runtime/node/handler_threads.hpp"

#include <system_error>
#include <utility>

#include "transport/now.hpp"
#include "transport/threads.hpp"

namespace shardbus::runtime {

namespace {

constexpr std::size_t kThreadsPerSlotMax = 256;
// The job that runs meanwhile may be waiting for a mutex that the blocked handler holds.
constexpr std::chrono::seconds kReturnPatience{1};

bool is_awaited_flow(core::Flow flow) {
  return flow.of == core::WorkClass::awaited;
}

}  // namespace

HandlerThreads::HandlerThreads(std::uint32_t threads, std::function<bool()> awake,
                               std::function<void(UniqueFunction<void()>)> finish)
    : size_(threads), awake_(std::move(awake)), finish_(std::move(finish)) {
  try {
    const std::lock_guard lock(mutex_);
    while (threads_.size() < threads)
      threads_.push_back(transport::start_thread("sb-worker", [this] { serve(false); }));
  } catch (...) {
    stop();
    throw;
  }
}

HandlerThreads::Current& HandlerThreads::current() {
  thread_local Current own;
  return own;
}

void HandlerThreads::post(Source source, UniqueFunction<void()> work, UniqueFunction<void()> done) {
  const std::lock_guard lock(mutex_);
  if (stopping_) return;
  Strand& strand = strands_[{source.flow.type, source.shard}];
  Jobs& jobs = strand.by_class.at(static_cast<std::size_t>(source.flow.of));
  if (jobs.strand == nullptr) {
    jobs.strand = &strand;
    jobs.flow = source.flow;
    jobs.usual = &usual_[source.flow];
  }
  jobs.waiting.push_back({std::move(work), std::move(done)});
  ++queued_;
  offer(strand);
  wake();
}

void HandlerThreads::stop() {
  std::list<Job> dropped;
  std::unique_lock lock(mutex_);
  stopping_ = true;
  queued_ = 0;
  for (auto& [key, strand] : strands_) {
    for (Jobs& jobs : strand.by_class) dropped.splice(dropped.end(), jobs.waiting);
  }
  auto threads = std::exchange(threads_, {});
  lock.unlock();
  own_signal_.notify_all();
  spare_signal_.notify_all();
  for (std::thread& thread : threads) thread.join();
}

PoolUse HandlerThreads::use() {
  const std::lock_guard lock(mutex_);
  return {"handlers", size_, own_busy_, queued_, busy_time_.until(transport::now())};
}

bool HandlerThreads::may_start(const Jobs& jobs) {
  const Strand& strand = *jobs.strand;
  return strand.running + strand.returning == 0 &&
         (strand.blocked == 0 || is_awaited_flow(jobs.flow));
}

void HandlerThreads::offer(Strand& strand) {
  using End = core::FairQueue<Jobs>::End;
  for (Jobs& jobs : strand.by_class) {
    if (jobs.waiting.empty() || jobs.place.waits() || !may_start(jobs)) continue;
    ready_.join(jobs.place, jobs, jobs.flow,
                std::exchange(jobs.passed_over, false) ? End::front : End::back);
  }
}

HandlerThreads::Jobs* HandlerThreads::take(bool spare) {
  if (running_ + returning_ >= size_ || (spare && own_busy_ < size_)) return nullptr;
  const auto fits = [spare](core::Flow flow) { return !spare || is_awaited_flow(flow); };
  while (Jobs* const jobs = ready_.pop(fits)) {
    if (may_start(*jobs)) return jobs;
    jobs->passed_over = true;
  }
  return nullptr;
}

// Each thread that takes a job calls this again, so one at a time is enough.
void HandlerThreads::wake() {
  if (returning_ > 0) return_signal_.notify_all();
  if (running_ + returning_ >= size_ || stopping_ || ready_.empty()) return;
  if (own_busy_ < size_) return own_signal_.notify_one();
  if (!ready_.any(is_awaited_flow)) return;
  if (idle_spares_ > 0 || threads_.size() >= size_ * kThreadsPerSlotMax)
    return spare_signal_.notify_one();
  try {
    threads_.push_back(transport::start_thread("sb-worker", [this] { serve(true); }));
    ++idle_spares_;
  } catch (const std::system_error&) {  // as at the limit: the job waits until a handler returns
  }
}

void HandlerThreads::serve(bool spare) {
  current().pool = this;
  std::condition_variable& signal = spare ? spare_signal_ : own_signal_;
  std::unique_lock lock(mutex_);
  while (!stopping_) {
    if (!ready_.empty() && !awake_()) {
      signal.wait_for(lock, milliseconds(1));
    } else if (Jobs* const jobs = take(spare)) {
      run(*jobs, spare, lock);
    } else {
      if (spare) wake();
      sleeping_ += spare ? 0 : 1;
      signal.wait(lock);  // NOLINT(bugprone-spuriously-wake-up-functions): the loop looks again
      sleeping_ -= spare ? 0 : 1;
    }
  }
}

void HandlerThreads::run(Jobs& jobs, bool spare, std::unique_lock<std::mutex>& lock) {
  Strand& strand = *jobs.strand;
  Job job = std::move(jobs.waiting.front());
  jobs.waiting.pop_front();
  ready_.charge(*jobs.usual);
  --queued_;
  ++running_;
  ++strand.running;
  const Time began = transport::now();
  spare ? (void)--idle_spares_ : busy_time_.set(began, ++own_busy_);
  wake();
  lock.unlock();
  current().strand = &strand;
  current().awaited = is_awaited_flow(jobs.flow);
  std::exchange(job.work, {})();
  finish_(std::move(job.done));
  current().strand = nullptr;
  lock.lock();
  const Time ended = transport::now();
  *jobs.usual += (ended - began - *jobs.usual) / 4;
  --running_;
  --strand.running;
  spare ? (void)++idle_spares_ : busy_time_.set(ended, --own_busy_);
  offer(strand);
  if (returning_ > 0) return_signal_.notify_all();
}

HandlerThreads::Blocked::Blocked() {
  const auto [pool, strand, awaited] = current();
  if (strand == nullptr) return;
  const std::lock_guard lock(pool->mutex_);
  --pool->running_;
  --strand->running;
  if (!awaited) ++strand->blocked;
  pool->offer(*strand);
  pool->wake();
}

HandlerThreads::Blocked::~Blocked() {
  if (current().strand == nullptr) return;
  HandlerThreads& pool = *current().pool;
  Strand& strand = *current().strand;
  std::unique_lock lock(pool.mutex_);
  ++pool.returning_;
  ++strand.returning;
  pool.return_signal_.wait_for(lock, kReturnPatience,
                               [&] { return strand.running == 0 && pool.running_ < pool.size_; });
  --pool.returning_;
  --strand.returning;
  if (!current().awaited) --strand.blocked;
  ++strand.running;
  ++pool.running_;
}

}  // namespace shardbus::runtime

#include "runtime/node/lane.hpp"

#include <chrono>
#include <system_error>
#include <utility>

#include "transport/now.hpp"
#include "transport/threads.hpp"

namespace shardbus::runtime {

namespace {

constexpr std::size_t kLaneThreadsMax = 256;
// The job that runs meanwhile may be waiting for a mutex that the blocked handler holds.
constexpr std::chrono::seconds kReturnPatience{1};

thread_local Lane* current_lane = nullptr;

}  // namespace

Lane::Lane(std::function<bool()> awake, std::function<void(UniqueFunction<void()>)> finish)
    : awake_(std::move(awake)), finish_(std::move(finish)) {
  const std::lock_guard lock(mutex_);
  threads_.push_back(transport::start_thread("sb-worker", [this] { run(false); }));
}

Lane* Lane::current() {
  return current_lane;
}

void Lane::post(UniqueFunction<void()> work, UniqueFunction<void()> done, bool awaited) {
  const std::lock_guard lock(mutex_);
  if (stopping_) return;
  (awaited ? awaited_ : plain_).push_back({std::move(work), std::move(done), ++posted_});
  dispatch();
}

void Lane::stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  const auto dropped = std::pair(std::exchange(plain_, {}), std::exchange(awaited_, {}));
  auto threads = std::exchange(threads_, {});
  lock.unlock();
  own_signal_.notify_all();
  spare_signal_.notify_all();
  for (std::thread& thread : threads) thread.join();
}

std::deque<Lane::Job>* Lane::next_queue(bool spare) {
  if (running_ > 0 || returning_ > 0) return nullptr;
  if (spare) return own_busy_ && !awaited_.empty() ? &awaited_ : nullptr;
  if (awaited_.empty()) return plain_.empty() ? nullptr : &plain_;
  return plain_.empty() || awaited_.front().number < plain_.front().number ? &awaited_ : &plain_;
}

// Wakes whichever thread may go next.
void Lane::dispatch() {
  if (running_ > 0) return;
  if (returning_ > 0) return return_signal_.notify_one();
  if (!own_busy_) return own_signal_.notify_one();
  if (awaited_.empty() || stopping_) return;
  if (idle_spares_ > 0 || threads_.size() >= kLaneThreadsMax) return spare_signal_.notify_one();
  try {
    threads_.push_back(transport::start_thread("sb-worker", [this] { run(true); }));
    ++idle_spares_;
  } catch (const std::system_error&) {  // as at the limit: the job waits until a handler returns
  }
}

void Lane::set_own_busy(bool busy) {
  own_busy_ = busy;
  busy_time_.set(transport::now(), busy ? 1 : 0);
}

void Lane::add_use(PoolUse& use) {
  const std::lock_guard lock(mutex_);
  ++use.threads;
  use.busy += own_busy_ ? 1 : 0;
  use.queued += plain_.size() + awaited_.size();
  use.busy_time += busy_time_.until(transport::now());
}

void Lane::run(bool spare) {
  current_lane = this;
  std::condition_variable& signal = spare ? spare_signal_ : own_signal_;
  std::unique_lock lock(mutex_);
  for (;;) {
    signal.wait(lock, [&] { return stopping_ || next_queue(spare) != nullptr; });
    if (stopping_) return;
    if (!awake_()) {
      signal.wait_for(lock, std::chrono::milliseconds(1), [this] { return stopping_; });
      continue;
    }
    std::deque<Job>& queue = *next_queue(spare);
    Job job = std::move(queue.front());
    queue.pop_front();
    ++running_;
    idle_spares_ -= spare ? 1 : 0;
    if (!spare) set_own_busy(true);
    lock.unlock();
    std::exchange(job.work, {})();
    finish_(std::move(job.done));
    lock.lock();
    --running_;
    idle_spares_ += spare ? 1 : 0;
    if (!spare) set_own_busy(false);
    dispatch();
  }
}

Lane::Blocked::Blocked() {
  if (current_lane == nullptr) return;
  const std::lock_guard lock(current_lane->mutex_);
  --current_lane->running_;
  current_lane->dispatch();
}

Lane::Blocked::~Blocked() {
  if (current_lane == nullptr) return;
  Lane& lane = *current_lane;
  std::unique_lock lock(lane.mutex_);
  ++lane.returning_;
  lane.return_signal_.wait_for(lock, kReturnPatience, [&] { return lane.running_ == 0; });
  --lane.returning_;
  ++lane.running_;
}

}  // namespace shardbus::runtime

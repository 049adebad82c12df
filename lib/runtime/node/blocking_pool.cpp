#include "runtime/node/blocking_pool.hpp"

#include <system_error>
#include <utility>

#include "transport/now.hpp"
#include "transport/threads.hpp"

namespace shardbus::runtime {

namespace {

thread_local bool inside_blocking_pool = false;

}  // namespace

bool BlockingPool::inside() {
  return inside_blocking_pool;
}

void BlockingPool::post(UniqueFunction<void()> work) {
  const std::lock_guard lock(mutex_);
  if (stopping_) return;
  queue_.push_back(std::move(work));
  signal_.notify_one();
  if (busy_ + queue_.size() <= threads_.size() || threads_.size() >= threads_max_) return;
  (void)add_thread();  // or the work waits for an existing one
}

Status BlockingPool::prepare() {
  const std::lock_guard lock(mutex_);
  return stopping_ || !threads_.empty() ? Status() : add_thread();
}

Status BlockingPool::add_thread() {
  try {
    threads_.push_back(transport::start_thread("sb-blocking", [this] { run(); }));
    return {};
  } catch (const std::system_error& error) {
    return {Errc::exhausted, std::string("no thread for blocking work could start (") +
                                 error.what() +
                                 "); raise the process's limits of threads and memory"};
  }
}

void BlockingPool::stop() {
  std::unique_lock lock(mutex_);
  stopping_ = true;
  const auto dropped = std::exchange(queue_, {});
  auto threads = std::exchange(threads_, {});
  lock.unlock();
  signal_.notify_all();
  for (std::thread& thread : threads) thread.join();
}

PoolUse BlockingPool::use() {
  const std::lock_guard lock(mutex_);
  return {"blocking", threads_max_, busy_, queue_.size(), busy_time_.until(transport::now())};
}

void BlockingPool::run() {
  inside_blocking_pool = true;
  std::unique_lock lock(mutex_);
  for (;;) {
    signal_.wait(lock, [this] { return stopping_ || !queue_.empty(); });
    if (stopping_) return;
    UniqueFunction<void()> work = std::move(queue_.front());
    queue_.pop_front();
    busy_time_.set(transport::now(), ++busy_);
    lock.unlock();
    std::exchange(work, {})();
    lock.lock();
    busy_time_.set(transport::now(), --busy_);
  }
}

}  // namespace shardbus::runtime

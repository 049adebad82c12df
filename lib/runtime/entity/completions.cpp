#include "runtime/entity/completions.hpp"

namespace shardbus::runtime {

void Completions::post(Work work) {
  const std::lock_guard lock(mutex_);
  if (closed_) return;
  queue_.push_back(std::move(work));
  if (any_.exchange(true)) return;
  if (const auto node = node_.lock()) node->run_in_pass([] {});
}

std::vector<Completions::Work> Completions::take() {
  const std::lock_guard lock(mutex_);
  any_ = false;
  return std::exchange(queue_, {});
}

void Completions::run() {
  if (!any()) return;
  for (Work& work : take()) work();
}

void Completions::close() {
  {
    const std::lock_guard lock(mutex_);
    closed_ = true;
  }
  (void)take();
}

}  // namespace shardbus::runtime

// Which worker has the object of each entity.
#pragma once

#include <unordered_map>

#include "runtime/backends/worker.hpp"

namespace shardbus::runtime {

struct WorkerActivation {
  // Whether it has kept a reply port, which a move would take from it.
  bool owes_replies() {
    const auto answered = [](const CallPtr& call) { return call == nullptr || call->slot == 0; };
    while (!deferred.empty() && answered(deferred.back().lock())) deferred.pop_back();
    return !deferred.empty();
  }
  void defer(const CallPtr& call) {
    if (deferred.size() == deferred.capacity())
      std::erase_if(deferred, [](const auto& one) { return one.expired(); });
    deferred.push_back(call);
  }
  // Its state could not be saved or loaded.
  void stay(std::uint64_t while_home_is, Time now) {
    home = while_home_is;
    stuck_until = now + std::chrono::seconds(2);
  }

  std::uint64_t number = 0;
  Worker* worker = nullptr;
  EntityShard* shard = nullptr;
  Cell* cell = nullptr;
  std::uint64_t home = 0;  // the session that had its shard when it was placed
  // The dormant activation in its last worker, until this one has loaded the state.
  std::uint64_t fallback = 0;
  Time stuck_until{};  // not even a call that needs another worker moves it
  std::vector<std::weak_ptr<Call>> deferred{};
  bool kept = false;  // its worker has asked for a deactivation; see WorkerDrops
};

// An entity has one current activation, and perhaps a fallback. Numbers are never reused, addresses
// are stable, and Worker::activations is kept up to date.
class WorkerActivations {
 public:
  // Any current one becomes its fallback.
  WorkerActivation& open(Worker& worker, EntityShard& shard, Cell& cell, std::uint64_t home) {
    WorkerActivation*& current = current_[&cell];
    const WorkerActivation next{++last_, &worker, &shard,
                                &cell,   home,    current == nullptr ? 0 : current->number};
    ++worker.activations;
    current = &all_.emplace(last_, next).first->second;
    return *current;
  }
  // Its fallback, if that still exists, becomes current.
  void close(const WorkerActivation& activation) {
    --activation.worker->activations;
    if (WorkerActivation* const fallback = find(activation.fallback)) {
      current_[activation.cell] = fallback;
    } else if (of(*activation.cell) == &activation) {
      current_.erase(activation.cell);
    }
    all_.erase(std::uint64_t{activation.number});
  }

  [[nodiscard]] WorkerActivation* find(std::uint64_t number) {
    const auto found = all_.find(number);
    return found == all_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] WorkerActivation* of(const Cell& cell) const {
    const auto found = current_.find(&cell);
    return found == current_.end() ? nullptr : found->second;
  }
  // Their numbers, oldest first.
  [[nodiscard]] std::vector<std::uint64_t> in(const Worker& worker) const {
    std::vector<std::uint64_t> numbers;
    for (const auto& [number, activation] : all_) {
      if (activation.worker == &worker) numbers.push_back(number);
    }
    std::ranges::sort(numbers);
    return numbers;
  }
  [[nodiscard]] std::size_t size() const { return all_.size(); }

 private:
  std::unordered_map<std::uint64_t, WorkerActivation> all_;
  std::unordered_map<const Cell*, WorkerActivation*> current_;
  std::uint64_t last_ = 0;
};

}  // namespace shardbus::runtime

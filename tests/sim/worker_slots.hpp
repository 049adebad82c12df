// The slots of a simulated worker (SLOTS.md).
#pragma once

#include <map>

#include "wire/lifecycle_codec.hpp"

namespace shardbus::sim {

// No more invokes execute at once than it has slots. With none, it limits and reports nothing.
class WorkerSlots {
 public:
  explicit WorkerSlots(std::uint32_t size = 0) : size_(size) {}

  [[nodiscard]] std::uint32_t size() const { return size_; }
  [[nodiscard]] bool has_free() const {
    return size_ == 0 ||
           std::ranges::count_if(turns_, [](const auto& one) { return one.second.holds; }) < size_;
  }
  void begin(std::uint64_t turn, Time now) {
    if (size_ > 0) turns_[turn] = {now};
  }
  // Both return the time since `begin`, if that is to be reported.
  std::optional<std::chrono::microseconds> release(std::uint64_t turn, Time now) {
    const auto found = turns_.find(turn);
    if (found == turns_.end()) return std::nullopt;
    found->second.holds = false;
    return std::chrono::ceil<std::chrono::microseconds>(now - found->second.began);
  }
  std::optional<std::chrono::microseconds> end(std::uint64_t turn, Time now) {
    const auto elapsed = release(turn, now);
    turns_.erase(turn);
    return elapsed;
  }
  void clear() { turns_.clear(); }

 private:
  struct Running {
    Time began;
    bool holds = true;
  };

  std::uint32_t size_;
  std::map<std::uint64_t, Running> turns_;
};

}  // namespace shardbus::sim

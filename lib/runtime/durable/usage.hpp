// Counts what is held in memory, for the limits.
#pragma once

#include <cstddef>

namespace shardbus::runtime {

struct Usage {
  std::size_t items = 0;
  std::size_t bytes = 0;
};

// One holder's part of a total, which must outlive it.
class UsageShare {
 public:
  explicit UsageShare(Usage& total) : total_(total) {}
  ~UsageShare() { remove(own_.items, own_.bytes); }
  UsageShare(const UsageShare&) = delete;
  UsageShare& operator=(const UsageShare&) = delete;

  void add(std::size_t items, std::size_t bytes) {
    own_ = {own_.items + items, own_.bytes + bytes};
    total_ = {total_.items + items, total_.bytes + bytes};
  }
  void remove(std::size_t items, std::size_t bytes) {
    own_ = {own_.items - items, own_.bytes - bytes};
    total_ = {total_.items - items, total_.bytes - bytes};
  }
  [[nodiscard]] const Usage& own() const { return own_; }
  [[nodiscard]] const Usage& total() const { return total_; }

 private:
  Usage& total_;
  Usage own_;
};

}  // namespace shardbus::runtime

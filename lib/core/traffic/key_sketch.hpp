// Finds the entities that get most messages, in constant memory.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/quick_hash.hpp"

namespace shardbus::core {

struct KeyCount {
  // Records the kind of one of its messages.
  void inspect(std::string_view called, bool is_read);

  std::uint64_t shard = 0;  // the caller's number for its type and shard
  std::string id;
  std::uint64_t messages = 0;
  std::uint64_t inspected = 0;
  std::uint64_t reads = 0;  // of the inspected ones
  std::string method;       // the majority of the inspected ones, if there is one
  std::uint64_t method_lead = 0;
  std::uint64_t timed = 0;
  double timed_seconds = 0;  // of those handlers together
};

// A set-associative table of counters. A key that is not in its set wears down the smallest counter
// there and finally replaces it. So no count is too high, and a heavy key, which is never the
// smallest, is counted exactly.
class KeySketch {
 public:
  // `secret`: see quick_hash.
  explicit KeySketch(std::uint64_t secret) : secret_(secret) {}

  // Returns the key's counter; null if it had none and had to compete for one.
  KeyCount* add(std::uint64_t shard, std::string_view id, std::uint32_t weight) {
    const std::uint64_t hash = hash_of(shard, id);
    KeyCount* const key = find(hash);
    if (key == nullptr) return compete(hash, shard, id, weight);
    key->messages += weight;
    return key;
  }
  // Does nothing for a key without a counter.
  void add_handler_time(std::uint64_t shard, std::string_view id, double seconds);
  // Heaviest first.
  [[nodiscard]] std::vector<KeyCount> top(std::size_t limit) const;
  void clear();

 private:
  static constexpr std::size_t kSets = 128;
  static constexpr std::size_t kWays = 4;
  struct Set {
    std::array<std::uint64_t, kWays> hashes{};
    std::array<KeyCount, kWays> keys;
  };

  // Never 0, which marks a free place.
  [[nodiscard]] std::uint64_t hash_of(std::uint64_t shard, std::string_view id) const {
    return quick_hash(id, secret_ + (shard << 8)) | std::uint64_t{1} << 63;
  }
  KeyCount* find(std::uint64_t hash) {
    if (!used_) return nullptr;
    Set& set = sets_[hash % kSets];
#pragma GCC unroll 4
    for (std::size_t way = 0; way < kWays; ++way) {
      if (set.hashes[way] == hash) return &set.keys[way];
    }
    return nullptr;
  }
  KeyCount* compete(std::uint64_t hash, std::uint64_t shard, std::string_view id,
                    std::uint32_t weight);

  std::uint64_t secret_;
  std::vector<Set> sets_;  // empty until the first key
  bool used_ = false;
};

// Adds up the counts of equal keys, and returns the heaviest first.
std::vector<KeyCount> merge_counts(std::span<const KeyCount> counts, std::size_t limit);

}  // namespace shardbus::core

// Chooses which events to measure: all of a trickle, and logarithmically few of a flood.
#pragma once

#include <cstdint>

namespace shardbus::core {

// Events form blocks, and a random one of each block stands for all of it, so sums of weights are
// unbiased even for periodic traffic. The block size doubles after every `quota` samples.
class Sampler {
 public:
  explicit Sampler(std::uint32_t quota) : quota_(quota) {}

  // Counts an event. If true, `take` must follow.
  [[nodiscard]] bool due() { return --countdown_ == 0; }

  // Returns the number of events that the sample stands for.
  std::uint32_t take() {
    const std::uint32_t weight = block_;
    const std::uint32_t rest = block_ - 1 - offset_;
    if (++taken_ == quota_ && block_ < kBlockMax) {
      taken_ = 0;
      block_ *= 2;
    }
    state_ = state_ * 6364136223846793005ULL + 1442695040888963407ULL;
    offset_ = static_cast<std::uint32_t>(state_ >> 40) & (block_ - 1);
    countdown_ = rest + offset_ + 1;
    return weight;
  }

  // True for about one sample in eight, whatever its place in its block.
  [[nodiscard]] bool one_in_eight() const { return state_ >> 61 == 0; }

  // Samples every event again. The owner calls it at regular times.
  void restart() {
    block_ = countdown_ = 1;
    taken_ = offset_ = 0;
  }

 private:
  static constexpr std::uint32_t kBlockMax = 1U << 20;

  std::uint32_t countdown_ = 1;
  std::uint32_t block_ = 1;
  std::uint32_t offset_ = 0;
  std::uint32_t taken_ = 0;
  std::uint32_t quota_;
  std::uint64_t state_ = 1;
};

}  // namespace shardbus::core

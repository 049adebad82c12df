// Limits one session's open asks by the bytes that their replies are expected to have.
//
// A reply cannot be slowed once its handler has started, so asks have to wait instead. Sizes are
// learned for each class of ask. Before a class's first reply the largest size is assumed.
#pragma once

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <string_view>

namespace shardbus::core {

class ReplyWindow {
 public:
  using Class = std::uint8_t;
  static constexpr std::uint64_t kBytes = std::uint64_t{16} << 20;

  // A cheap hash: methods that share a class only make each other's estimate worse.
  static Class class_of(std::string_view type, std::string_view method) {
    if (type.empty() || method.empty()) return 0;
    const auto byte = [](char c) { return std::size_t{static_cast<unsigned char>(c)}; };
    const std::size_t mixed =
        byte(method.front()) + 3 * byte(method.back()) + 5 * method.size() + 7 * byte(type.back());
    return static_cast<Class>(mixed % kClasses);
  }

  [[nodiscard]] bool admits(Class of) const {
    const Estimate& estimate = estimates_[of];
    return (std::uint64_t{estimate.open} * estimate.bytes >> estimate.widened) < kBytes;
  }
  void on_ask(Class of) { ++estimates_[of].open; }
  void on_error(Class of) { --estimates_[of].open; }
  void on_reply(Class of, std::size_t bytes) {
    Estimate& estimate = estimates_[of];
    --estimate.open;
    if (!estimate.learned) [[unlikely]] {
      estimate = {.open = estimate.open, .bytes = 0, .widened = 0, .learned = true};
    }
    estimate.bytes =
        std::max(static_cast<std::uint32_t>(bytes), estimate.bytes - estimate.bytes / 8);
  }

  // How long to go without a reply before `widen`. A first reply may be slow because its entity has
  // to start. Where the size is more than a guess, a short stall must not let in too much.
  [[nodiscard]] std::chrono::milliseconds patience(Class of) const {
    const Estimate& estimate = estimates_[of];
    if (estimate.widened == 0) return std::chrono::milliseconds(150);
    return std::chrono::milliseconds(estimate.learned ? 1000 : 50);
  }
  // No replies come: the open asks may be waiting for those that are held back.
  void widen(Class of) {
    constexpr int kWidest = 24;
    Estimate& estimate = estimates_[of];
    const int step = estimate.learned ? 3 : 2;
    estimate.widened = static_cast<std::uint8_t>(std::min(estimate.widened + step, kWidest));
  }
  // Replies come faster than the client reads them.
  void narrow() {
    for (Estimate& estimate : estimates_) estimate.widened = 0;
  }

 private:
  static constexpr std::size_t kClasses = 32;
  struct Estimate {
    std::uint32_t open = 0;
    std::uint32_t bytes = 1U << 20;
    std::uint8_t widened = 0;  // binary logarithm of the factor
    bool learned = false;
  };

  std::array<Estimate, kClasses> estimates_{};
};

}  // namespace shardbus::core

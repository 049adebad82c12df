// How much work a host gets: enough for its slots, and about a round trip's worth of quick calls.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/invariant.hpp"
#include "base/time.hpp"

namespace shardbus::core {

// A moving average of times, which counts as short only as far as recent samples support that.
class TimeEstimate {
 public:
  // A sample stays recent for at least two horizons, or a distant host would never have two.
  void add(Time now, Duration sample, Duration horizon = {});
  // A call takes far longer than expected, so nothing is sent ahead until others have ended.
  void doubt() {
    recent_ = 0;
    doubted_ = true;
  }

  // The time to plan with. Only as many calls fit into `horizon` as have just been measured, so
  // that one quick call does not let a thousand slow ones go. A distant host gets proportionally
  // more.
  [[nodiscard]] Duration cost(Time now, Duration horizon) const;
  // Zero if it is unknown.
  [[nodiscard]] Duration mean() const { return mean_; }

 private:
  static constexpr Duration kLeastHalfLife = std::chrono::milliseconds(128);

  [[nodiscard]] std::int64_t recent(Time now) const;

  Duration mean_{};
  std::int64_t recent_ = 0;  // samples, as of `counted_`
  Time counted_{};
  Duration half_life_ = kLeastHalfLife;
  bool doubted_ = false;
};

// One pool of a host. While work is taken only if there is room, a free slot is always filled, and
// no call is planned to wait behind a slow one.
class Slots {
 public:
  // What a turn holds.
  struct Claim {
    Duration cost{};     // zero if it is slow
    bool leads = false;  // it does not wait for an earlier turn of its entity
    bool held = false;
    bool extra = false;  // it came without room, and takes none from the calls that wait
  };

  // 0: any number, because the host has not said.
  explicit Slots(std::uint32_t size = 0) : size_(size) {}

  [[nodiscard]] bool bounded() const { return size_ > 0; }
  [[nodiscard]] std::uint32_t size() const { return size_; }
  [[nodiscard]] std::uint32_t used() const { return std::min(leaders_ + extras_, size_); }
  // The work that each slot may have at a time. A call that takes longer is slow.
  [[nodiscard]] Duration horizon() const { return kLeastHorizon + 2 * round_trip_; }
  [[nodiscard]] bool has_room() const { return leaders_ < size_ || has_room_ahead(); }
  [[nodiscard]] bool has_room_ahead() const {
    return size_ == 0 || quick_ < (std::int64_t{size_} - slow_) * horizon();
  }

  [[nodiscard]] Claim take(Duration cost, bool leads);
  [[nodiscard]] Claim take_extra();
  // These do nothing to a claim that has been released.
  void promote(Claim& claim);
  void mark_slow(Claim& claim);
  void release(Claim& claim);

  // Of a turn that found the pool idle, without its handler's time.
  void on_round_trip(Duration sample);

 private:
  // A handler just above this leaves its slot idle for a round trip, which costs a few percent.
  static constexpr Duration kLeastHorizon = std::chrono::milliseconds(10);

  void add(Claim& claim);

  std::uint32_t size_;
  std::uint32_t leaders_ = 0;
  std::uint32_t slow_ = 0;  // of the leaders
  std::uint32_t extras_ = 0;
  Duration quick_{};
  Duration round_trip_{};
  std::array<Duration, 3> last_trips_{};
};

}  // namespace shardbus::core

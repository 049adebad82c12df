// The releases of one type that workers in the cluster run, or have run recently.
#pragma once

#include <map>

#include "base/model/workforce.hpp"
#include "base/time.hpp"

namespace shardbus::placement {

// Tells a need that a restarting worker will meet from a mistake. It forgets a release kGrace after
// its last worker, or when there are too many.
class ReleaseBook {
 public:
  static constexpr Duration kGrace = std::chrono::seconds(60);

  void set_running(Time now, const std::vector<Profile>& profiles);
  [[nodiscard]] bool expects(Time now, Need need) const;
  [[nodiscard]] std::ptrdiff_t count(Time now) const;
  // Whether two versions have run side by side within kGrace.
  [[nodiscard]] bool is_deploying(Time now) const { return now < deploying_until_; }
  // For a method that nobody has: how long it has been asked for, without a break of kGrace.
  Duration missed_for(Time now, std::uint32_t method);

 private:
  struct Release {
    Profile profile;
    Time until = kNever;
  };
  struct Miss {
    Time first, last;
  };

  std::vector<Release> releases_;
  Time deploying_until_{};
  std::map<std::uint32_t, Miss> misses_;
};

}  // namespace shardbus::placement

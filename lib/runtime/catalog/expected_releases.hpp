// Tells a release whose workers are between two sessions from one that has been taken down.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "base/time.hpp"
#include "runtime/catalog/type_releases.hpp"

namespace shardbus::runtime {

// No node announces the workers of a node that is leaving or has just started. A release stays
// expected until the time that `await_until` sets, after which its workers count as failed.
class ExpectedReleases {
 public:
  void expect(std::uint64_t digest, Time now) {
    if (now >= until_) digests_.clear();
    until_ = kNever;
    if (digest != 0 && digests_.size() < kDigestsMax) digests_.insert(digest);
  }
  // `profiles`: those of the other members that stay. Returns the releases that are no longer among
  // them.
  std::set<std::uint64_t> on_others(const std::vector<Profile>& profiles) {
    std::set<std::uint64_t> gone = std::exchange(elsewhere_, {});
    for (const Profile& one : profiles) {
      elsewhere_.insert(one.release);
      gone.erase(one.release);
    }
    return gone;
  }
  void await_until(Time until) { until_ = std::min(until_, until); }

  [[nodiscard]] bool any_absent(const TypeReleases& releases, Time now) const {
    const auto runs = [&releases](std::uint64_t digest) { return releases.runs(digest); };
    return now < until_ && !std::ranges::all_of(digests_, runs);
  }

 private:
  static constexpr std::size_t kDigestsMax = 64;

  std::set<std::uint64_t> digests_, elsewhere_;
  Time until_{};
};

}  // namespace shardbus::runtime

#include "core/placement/release_book.hpp"

#include <set>

namespace shardbus::placement {

void ReleaseBook::set_running(Time now, const std::vector<Profile>& profiles) {
  constexpr std::size_t kFormerMax = 32;
  std::erase_if(releases_, [&](const Release& one) {
    return one.until <= now || std::ranges::count(profiles, one.profile) > 0;
  });
  if (releases_.size() > kFormerMax)
    releases_.erase(releases_.begin(), releases_.end() - kFormerMax);
  for (Release& former : releases_) former.until = std::min(former.until, now + kGrace);
  for (const Profile& profile : profiles) releases_.push_back({profile});
  std::set<std::uint32_t> versions;
  for (const Profile& profile : profiles) {
    if (profile.version != 0) versions.insert(profile.version);
  }
  deploying_until_ = versions.size() > 1 ? kNever : std::min(deploying_until_, now + kGrace);
}

// What a worker has not declared is no reason to wait for it.
bool ReleaseBook::expects(Time now, Need need) const {
  return std::ranges::any_of(
      releases_, [&](const Release& one) { return now < one.until && one.profile.declares(need); });
}

std::ptrdiff_t ReleaseBook::count(Time now) const {
  return std::ranges::count_if(releases_, [now](const Release& one) { return now < one.until; });
}

Duration ReleaseBook::missed_for(Time now, std::uint32_t method) {
  constexpr std::size_t kMissesMax = 256;
  std::erase_if(misses_, [now](const auto& one) { return now - one.second.last >= kGrace; });
  if (misses_.size() >= kMissesMax && !misses_.contains(method)) return kGrace;
  Miss& miss = misses_.try_emplace(method, Miss{now, now}).first->second;
  miss.last = now;
  return now - miss.first;
}

}  // namespace shardbus::placement

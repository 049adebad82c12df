#include "store/history.hpp"

#include <algorithm>
#include <random>
#include <utility>

namespace shardbus::store {

namespace {

// Writers are pruned after a day, so a commit is passed on, and then required, for less than half.
constexpr std::int64_t kSharedMs = 11LL * 3'600'000;

}  // namespace

History::History()
    : History(std::uint64_t{std::random_device()()} << 21U ^ std::random_device()()) {}

History::Verdict History::admit(const Server& server) {
  const std::lock_guard lock(mutex_);
  if (server.run == run_) return Verdict::intact;
  if (server.timeline < std::max(timeline_, required_)) return Verdict::former_primary;
  const auto stored = [&server](std::uint64_t writer) {
    const auto found = server.commits.find(writer);
    return found == server.commits.end() ? 0 : found->second;
  };
  bool lost_commits = false;
  for (const auto& [writer, last] : acknowledged_) {
    if (stored(writer) >= last.number || (!last.foreign && stored(renewer_) > last.renewals))
      continue;
    const std::int64_t written_ms = last.time_ms - (last.foreign ? kSharedMs : 0);
    if (stored(writer) == 0 && written_ms < server.pruned_before_ms) continue;
    if (server.timeline == timeline_) {
      witness_ = writer;
      return Verdict::commits_missing;
    }
    lost_commits = lost_commits || (writer != renewer_ && !last.foreign);
  }
  run_ = server.run;
  witness_ = renewer_;
  const std::uint64_t before = std::exchange(timeline_, server.timeline);
  if (before == 0 || before == timeline_) return Verdict::intact;
  acknowledged_.clear();
  rollbacks_ += lost_commits ? 1 : 0;
  return lost_commits ? Verdict::rolled_back : Verdict::failed_over;
}

void History::require(const Timeline& seen, std::int64_t now_ms) {
  const std::lock_guard lock(mutex_);
  required_ = std::max(required_, seen.number);
  if (required_ > timeline_) run_ = 0;
  if (seen.number != timeline_ || seen.commit == 0) return;
  Acknowledged& last = acknowledged_[seen.writer];
  if (last.number >= seen.commit) return;
  last = {seen.commit, renewals_, now_ms, true};
  run_ = 0;  // The server is examined again.
}

bool History::acknowledge(std::uint64_t run, std::uint64_t writer, std::uint64_t number,
                          std::int64_t now_ms) {
  constexpr std::size_t kWritersMax = 256;
  const std::lock_guard lock(mutex_);
  if (run != run_) return false;
  if (acknowledged_.size() >= kWritersMax) {
    acknowledged_.erase(std::ranges::min_element(
        acknowledged_, {}, [](const auto& one) { return one.second.renewals; }));
  }
  Acknowledged& last = acknowledged_[writer];
  last = {std::max(last.number, number), renewals_, now_ms};
  return true;
}

std::uint64_t History::next_renewal() {
  const std::lock_guard lock(mutex_);
  return ++renewals_;
}

bool History::is_current(std::uint64_t run) const {
  const std::lock_guard lock(mutex_);
  return run == run_;
}

Timeline History::timeline(std::int64_t now_ms) const {
  const std::lock_guard lock(mutex_);
  const auto last = acknowledged_.find(witness_);
  if (last == acknowledged_.end() || last->second.time_ms < now_ms - kSharedMs)
    return {0, timeline_};
  return {0, timeline_, witness_, last->second.number};
}

std::uint64_t History::rollbacks() const {
  const std::lock_guard lock(mutex_);
  return rollbacks_;
}

}  // namespace shardbus::store

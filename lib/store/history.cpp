#include "store/history.hpp"

#include <algorithm>
#include <random>
#include <utility>

namespace shardbus::store {

namespace {

// Writers are pruned after a day, so a commit is passed on, and then required, for less than half.
constexpr std::int64_t kSharedMs = 11LL * 3'600'000;

std::uint64_t last_commit(const History::Server& server, std::uint64_t writer) {
  const auto found = server.commits.find(writer);
  return found == server.commits.end() ? 0 : found->second;
}

}  // namespace

History::History()
    : History(std::uint64_t{std::random_device()()} << 21U ^ std::random_device()()) {}

bool History::Server::includes(const Server& other) const {
  return std::ranges::all_of(other.times_ms, [&](const auto& one) {
    const std::uint64_t own = last_commit(*this, one.first);
    return own >= last_commit(other, one.first) || (own == 0 && one.second < pruned_before_ms);
  });
}

bool History::lacks(const Server& server, std::uint64_t writer, const Acknowledged& last) const {
  const std::uint64_t stored = last_commit(server, writer);
  if (stored >= last.number || (!last.foreign && last_commit(server, renewer_) > last.renewals))
    return false;
  return stored != 0 || last.time_ms - (last.foreign ? kSharedMs : 0) >= server.pruned_before_ms;
}

bool History::is_other_system(const Server& server) const {
  return server.system != 0 && admitted_.system != 0 && server.system != admitted_.system &&
         acceptance_of(server.timeline) - acceptance_of(timeline_) <= 1;
}

bool History::is_copy(const Server& server) const {
  const std::lock_guard lock(mutex_);
  return is_other_system(server);
}

// A newcomer on this node's server may pass its proof at any moment, and then commit there. That
// ends when a member has changed to another system.
std::vector<ServerMark> History::voters() const {
  const ServerMark own = own_mark(false);
  const bool has_changed = std::ranges::any_of(others_, [&own](const ServerMark& one) {
    return one.proof == ServerMark::Proof::passed && one.system != 0 && one.system != own.system;
  });
  std::vector<ServerMark> all = others_;
  std::erase_if(all, [&](const ServerMark& one) {
    return one.proof != ServerMark::Proof::passed && (has_changed || one.run != own.run);
  });
  return all;
}

// The others hear of its own latest missing commit, so that they still wait for it if this node
// stops.
bool History::note_missing(const Server& server) {
  const auto rank = [](const Acknowledged& one) { return std::pair(!one.foreign, one.time_ms); };
  const Acknowledged* latest = nullptr;
  for (const auto& [writer, last] : acknowledged_) {
    if (!lacks(server, writer, last) || (latest != nullptr && rank(*latest) > rank(last))) continue;
    latest = &last;
    witness_ = writer;
  }
  return latest != nullptr;
}

History::Verdict History::judge_contents(const Server& server) {
  if (own_mark(reached_).reached) return Verdict::former_in_use;
  std::vector<ServerMark> members = voters();
  for (ServerMark& other : members) {
    // A member that may not read the system's identifier checks its commits, but cannot vote.
    if (other.system == 0 && other.run == server.run >> 11U) other.system = server.system;
    if (other.reached && other.system != server.system) return Verdict::former_in_use;
  }
  if (note_missing(server) || !server.includes(admitted_)) return Verdict::commits_missing;
  run_ = 0;  // A commit that the former server confirms from now on would be missing.
  return vote_.cast(server.system, members) ? Verdict::successor : Verdict::former_in_use;
}

History::Verdict History::admit(const Server& server) {
  const std::lock_guard lock(mutex_);
  if (server.run == run_) return Verdict::intact;
  if (is_other_system(server)) {
    // Whoever has raised its acceptance knew only the commits of their own cluster.
    const Verdict verdict = judge_contents(server);
    if (verdict != Verdict::successor || acceptance_of(server.timeline) == acceptance_of(timeline_))
      return verdict;
  } else if (vote_.binds() && acceptance_of(server.timeline) <= acceptance_of(timeline_)) {
    return Verdict::voted_away;
  }
  if (server.timeline < std::max(timeline_, required_)) return Verdict::former_primary;
  bool lost_commits = false;
  for (const auto& [writer, last] : acknowledged_) {
    if (!lacks(server, writer, last)) continue;
    if (server.timeline == timeline_) {
      witness_ = writer;
      return Verdict::commits_missing;
    }
    lost_commits = lost_commits || (writer != renewer_ && !last.foreign);
  }
  run_ = server.run;
  admitted_ = server;
  vote_.finish();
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

void History::set_others(std::vector<ServerMark> marks, bool reached) {
  const std::lock_guard lock(mutex_);
  // A newcomer's word decides nothing, but it may have found a new primary among this node's hosts.
  for (const ServerMark& mark : marks) {
    if (mark.proof != ServerMark::Proof::passed && mark.run != own_mark(reached).run &&
        std::ranges::count(others_, mark.run, &ServerMark::run) == 0)
      run_ = 0;
  }
  others_ = std::move(marks);
  reached_ = reached;
  vote_.hear(own_mark(reached), voters());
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

std::uint64_t History::run() const {
  const std::lock_guard lock(mutex_);
  return run_;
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

ServerMark History::own_mark(bool reached) const {
  return {.system = admitted_.system,
          .run = admitted_.run >> 11U,
          .reached = reached && !vote_.binds(),
          .successor = vote_.successor(),
          .round = vote_.round()};
}

ServerMark History::mark(bool reached) const {
  const std::lock_guard lock(mutex_);
  return own_mark(reached);
}

std::uint64_t History::rollbacks() const {
  const std::lock_guard lock(mutex_);
  return rollbacks_;
}

}  // namespace shardbus::store

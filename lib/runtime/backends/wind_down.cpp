#include "runtime/backends/wind_down.hpp"

#include <algorithm>

#include "wire/headers.hpp"

namespace shardbus::runtime {

bool WindDown::is_canary(const Worker& worker) const {
  const auto has_more = [&](std::uint32_t index) {
    const TypeInfo& type = catalog_.at(index);
    if (!catalog_.hosted_elsewhere(type.name)) return false;  // see LastWorkers
    const std::uint64_t own = worker.profiles.at(index).release;
    const std::vector<Profile>& others = catalog_.known(type.name)->workers.profiles;
    return !others.empty() && std::ranges::all_of(others, [&](const Profile& other) {
      return other.release != own && type.releases->gaps_of(other.release) != nullptr;
    });
  };
  return !worker.leaving && !worker.stops && std::ranges::any_of(worker.types, has_more);
}

bool WindDown::takes(const Worker& worker, const Work& work, Letter& letter) const {
  const bool leaves = left_at_ != kNever;
  if (leaves && !catalog_.hosted_elsewhere(letter.kind->info->name)) return true;
  const auto is_awaited_here = [this](const Letter& one) {
    return one.traits.chained &&
           std::ranges::any_of(wire::parse_chain(wire::parse_headers(one.message().headers).chain),
                               [this](const auto& link) { return turns_.is_open(link.turn); });
  };
  // Quick calls need not wait for a long handler. Another node's handler may hold up one of ours.
  const bool is_quick = letter.method().elapsed.mean() < entities_.deadlines.long_handler() / 10;
  const bool passes =
      !has_canary_ || (!leaves && is_quick && (runs_earlier_handler_ || letter.traits.chained));
  return (passes && !worker.would_only_keep_ports(work)) ||
         work.mailbox.find(is_awaited_here) != nullptr;
}

void WindDown::reschedule_all() {
  for (EntityShard* const shard : entities_.table.shards()) entities_.reschedule(*shard);
}

bool WindDown::prepare() {
  began_ = std::min(began_, context_.now);
  bool canary = false, runs = false, owes = false;
  for (const auto& [session, worker] : workers_.all()) {
    canary = canary || is_canary(worker);
    runs = runs || worker.invokes > 0;
    if (worker.port_keepers.empty()) continue;
    holds_ = true;
    owes = owes || entities_.calls.awaits_kept_port(worker.key());
  }
  holds_ = holds_ || canary;
  if (std::exchange(has_canary_, canary) && !canary) reschedule_all();
  const auto is_earlier = [this](const std::unique_ptr<Work>& work) {
    return !work->turns.empty() && work->turns.front()->since <= began_;
  };
  runs_earlier_handler_ =
      canary && (owes || (runs && std::ranges::any_of(entities_.table.works(), is_earlier)));
  return !owes && !(canary && runs);
}

// A shard that is still here after the handoff timeout may have nowhere to go.
void WindDown::on_leaving() {
  if (!holds_) return;
  left_at_ = std::min(left_at_, context_.now);
  holds_ = context_.now - left_at_ < context_.config.handoff_timeout;
  if (std::exchange(news_, catalog_.news()) != catalog_.news() || !holds_) reschedule_all();
}

}  // namespace shardbus::runtime

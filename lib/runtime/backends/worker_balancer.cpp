#include "runtime/backends/worker_balancer.hpp"

#include "core/placement/worker_shares.hpp"

namespace shardbus::runtime {

namespace {

constexpr Duration kRound = milliseconds(25);
constexpr Duration kPerMovedEntity = std::chrono::microseconds(100);
constexpr Duration kPerScannedItem = std::chrono::microseconds(2);
constexpr std::size_t kRoundsPerType = 64;
// Workers that are reconnecting may even out the nodes by themselves.
constexpr Duration kSettle = std::chrono::seconds(1);
constexpr Duration kEmptyingMax = std::chrono::seconds(15);
constexpr Duration kSendAgain = std::chrono::minutes(10);

}  // namespace

void WorkerBalancer::tick() {
  if (context_.now < next_round_) return;
  std::set<std::uint32_t> types;
  std::size_t scanned = 0;
  for (auto& [session, worker] : workers_.all()) {
    if (worker.leaving) workers_.evacuate(worker);
    scanned += worker.leaving ? workers_.activations().size() : worker.shards.size();
    types.insert(worker.types.begin(), worker.types.end());
  }
  next_round_ = context_.now + kRound + kPerScannedItem * static_cast<std::int64_t>(scanned);
  if (suspended_ || workers_.node_leaves()) return;
  spread();
  for (const std::uint32_t type : types)
    next_round_ += kPerMovedEntity * static_cast<std::int64_t>(even_out(catalog_.at(type)));
}

Time WorkerBalancer::next_deadline() const {
  const auto& all = workers_.all();
  return all.size() > 1 || (!all.empty() && all.begin()->second.leaving) ? next_round_ : kNever;
}

std::size_t WorkerBalancer::even_out(const TypeInfo& type) {
  const RebalancePolicy& policy = type.placement.rebalance;
  std::vector<Worker*> hosts = workers_.hosts_of(type);
  // Other workers would drop an object before its state has been loaded elsewhere.
  const bool durable = table_.kind(type).durable != nullptr;
  std::erase_if(hosts, [durable](const Worker* one) { return !one->transfer && !durable; });
  if (hosts.size() < 2 || !policy.enabled || type.local || type.releases->holds_any_back())
    return 0;
  std::vector<placement::WorkerShare> shares;
  shares.reserve(hosts.size());
  for (const Worker* const host : hosts)
    shares.push_back({host->shards_of(type.index), host->spare});
  const std::size_t limit =
      policy.concurrency > 0 ? policy.concurrency : 1 + type.shard_count / kRoundsPerType;
  std::size_t entities = 0;
  for (const auto [from, to] : placement::even_out(std::move(shares), policy.threshold, limit)) {
    const auto end = hosts[from]->first_shard_of(type.index + 1);
    const auto found = std::find_if(hosts[from]->first_shard_of(type.index), end,
                                    [](const auto& one) { return !one.second->draining(); });
    if (found == end) continue;
    entities += found->second->active;
    workers_.reassign(*found->second, *hosts[to]);
  }
  return entities;
}

bool WorkerBalancer::is_spare(const Worker& worker) {
  const auto crowded = [&](std::uint32_t index) {
    const TypeInfo& type = catalog_.at(index);
    const HostedType* const others = catalog_.known(type.name);
    // No node announces a worker while it moves, so calls that need its release would fail.
    const auto is_alike = [&](const Worker* other) {
      return other != &worker && other->profiles.at(index) == worker.profiles.at(index);
    };
    return others != nullptr && type.placement.rebalance.enabled &&
           placement::has_spare_worker(type.workers.count, others->hosts_elsewhere,
                                       worker.process.addresses) &&
           std::ranges::any_of(workers_.hosts_of(type), is_alike);
  };
  return !worker.leaving && !worker.stops && !worker.types.empty() &&
         std::ranges::all_of(worker.types, crowded);
}

void WorkerBalancer::spread() {
  const Time now = context_.now;
  if (members_ != context_.agreed_members) {
    members_ = context_.agreed_members;
    sent_.clear();
  }
  std::erase_if(sent_, [now](const auto& one) { return now - one.second > kSendAgain; });
  Worker* chosen = nullptr;
  const auto rank = [](const Worker& one) { return std::pair(one.spare, one.attached); };
  for (auto& [session, worker] : workers_.all()) {
    if (sent_.contains(worker.process.id) || !is_spare(worker)) {
      worker.spare = false;
    } else if (chosen == nullptr || rank(worker) > rank(*chosen)) {
      chosen = &worker;
    }
  }
  crowded_since_ = chosen == nullptr ? kNever : std::min(crowded_since_, now);
  if (chosen == nullptr || now - crowded_since_ < kSettle) return;
  chosen->spare = true;
  const bool empty = chosen->shards.empty() && chosen->activations == 0;
  if (!empty && now - crowded_since_ < kEmptyingMax) return;
  sent_[chosen->process.id] = now;
  crowded_since_ = now - kSettle / 2;
  if (!empty) return;
  context_.listener->log(LogLevel::info, "worker.sent_away",
                         "worker=" + chosen->label + " reason=another node has fewer workers");
  workers_.retire(*chosen);
}

}  // namespace shardbus::runtime

#include "runtime/entity/memory_eviction.hpp"

#include <cmath>
#include <set>

namespace shardbus::runtime {

void MemoryEviction::sweep() {
  constexpr Duration kSweepInterval = milliseconds(20);
  constexpr Duration kCutInterval = milliseconds(250);
  // Something else may hold the memory, and then the entities in use should not reload each time.
  constexpr Duration kLeastIdle = std::chrono::seconds(1);
  // A deactivation takes memory too, until its host has confirmed it.
  constexpr std::size_t kLeavingMax = 4096;
  next_sweep_ = context_.now + kSweepInterval;
  const MemoryUse use = context_.config.memory_use->load(std::memory_order_relaxed);
  if (use == MemoryUse::low) return (void)(limit_ = SIZE_MAX);
  std::size_t staying = 0, active = 0;
  for (const EntityKind& kind : table_.kinds()) {
    if (!kind.yields_memory || kind.usage.size() == 0) continue;
    staying += kind.usage.size();
    for (const auto& shard : kind.shards) active += shard == nullptr ? 0 : shard->active;
  }
  if (limit_ == SIZE_MAX) limit_ = staying;
  if (use == MemoryUse::critical && context_.now >= next_cut_) {
    limit_ = std::min(limit_, staying * 9 / 10);
    next_cut_ = context_.now + kCutInterval;
  }
  if (staying <= limit_ || active >= staying + kLeavingMax) return;
  const std::size_t surplus = std::min(staying - limit_, staying + kLeavingMax - active);
  evict(static_cast<double>(surplus) / static_cast<double>(staying),
        use == MemoryUse::critical ? kNever : context_.app_now() - kLeastIdle);
}

void MemoryEviction::evict(double share, Time used_until) {
  // So that the entities which have to stay take a small part of the node's time.
  constexpr Duration kPausePerSkip = std::chrono::microseconds(5);
  std::set<std::pair<std::uint64_t, std::string_view>> owing;
  const auto is_call = [](const Asks::Ask& ask) { return ask.origin.call != nullptr; };
  for (const std::uint64_t slot : asks_.slots().find_all(is_call)) {
    const Call& call = *asks_.slots().at(slot).origin.call;
    owing.emplace(call.shard, call.entity);
  }
  for (EntityKind& kind : table_.kinds()) {
    if (!kind.yields_memory) continue;
    auto left = static_cast<std::size_t>(std::ceil(share * static_cast<double>(kind.usage.size())));
    kind.usage.visit_oldest(used_until, [&](EntityKind::Used one) {
      const std::uint64_t shard = one.shard->key();
      if (one.cell->work != nullptr || owing.contains({shard, one.cell->id()}) ||
          activations_.timers().has_any(shard, one.cell->id())) {
        next_sweep_ += kPausePerSkip;
        return true;
      }
      table_.schedule(activations_.doom(one, StopReason::evicted));
      return --left > 0;
    });
  }
}

}  // namespace shardbus::runtime

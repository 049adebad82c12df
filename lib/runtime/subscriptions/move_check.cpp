#include "runtime/subscriptions/move_check.hpp"

namespace shardbus::subscription {

bool MoveCheck::has_checked(DurableShard& shard) {
  const auto has_start = [&](const Subscription& one) {
    return one.start && one.source == shard.type();
  };
  if (parts_.link.databases() == nullptr || (std::ranges::none_of(registry_.all(), has_start) &&
                                             std::ranges::none_of(unlisted_.all(), has_start)))
    return true;
  if (shard.awaited_lapse == 0) shard.awaited_lapse = begun_ + 1;
  const Place place{shard.type(), shard.database};
  const Calls& calls = calls_[place];
  if (calls.succeeded >= shard.awaited_lapse) return true;
  if (!calls.is_open && !calls.has_failed) ask(place);
  return false;
}

// After a damaged or lost list, the start may be older than the lease.
void MoveCheck::before_adopting(const Registry& next) const {
  if (parts_.link.databases() == nullptr) return;
  for (const Subscription& one : next.all()) {
    const Subscription* const known = registry_.find(one.receiver, one.source);
    if (!one.start || (known != nullptr && known->start == one.start)) continue;
    for (DurableShard* const shard : parts_.source_shards(one.source)) {
      shard->awaited_lapse = 0;
      shard->knows_releases = false;  // so that it asks again
    }
  }
}

bool MoveCheck::has_lost_floor(const Subscription& one) const {
  if (lost_.empty()) return false;
  const auto found = lost_.find({one.receiver, one.source});
  return found != lost_.end() && found->second == one.start;
}

void MoveCheck::step() {
  if (parts_.context.now < retry_at_) return;
  retry_at_ = kNever;
  for (auto& [place, calls] : calls_) calls.has_failed = false;
  parts_.entities.table.unpause(runtime::Pause::no_store);
}

void MoveCheck::ask(const Place& place) {
  calls_[place].is_open = true;
  ++open_calls_;
  // A later start dates the traces that this call may still find.
  auto answered = [this, place, number = ++begun_,
                   asked = with_starts(place.first)](const Result<std::uint64_t>& result) {
    Calls& calls = calls_[place];
    calls.is_open = false;
    --open_calls_;
    if (!result) {
      calls.has_failed = true;
      retry_at_ = std::min(retry_at_, parts_.context.now + runtime::StoreLink::kRetryDelay);
      return;
    }
    calls.succeeded = number;
    for (const Subscription& one : asked) {
      if (one.precedes(*result)) lost_[{one.receiver, one.source}] = one.start;
    }
    parts_.entities.table.unpause(runtime::Pause::no_store);
  };
  dynamic_cast<EpochFloor&>(*parts_.link.database(place.second))
      .read_lapse(place.first, parts_.link.then(place.second, std::move(answered)));
}

std::vector<Subscription> MoveCheck::with_starts(const std::string& source) const {
  std::vector<Subscription> found;
  const auto has_start = [&](const Subscription& one) { return one.start && one.source == source; };
  std::ranges::copy_if(unlisted_.all(), std::back_inserter(found), has_start);
  std::ranges::copy_if(registry_.all(), std::back_inserter(found), has_start);
  return found;
}

}  // namespace shardbus::subscription

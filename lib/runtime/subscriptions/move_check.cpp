#include "runtime/subscriptions/move_check.hpp"

namespace shardbus::subscription {
namespace {

bool has_same_start(const Subscription& one, const Subscription& other) {
  return one.start == other.start && one.older_moves == other.older_moves;
}

}  // namespace

bool MoveCheck::has_checked(DurableShard& shard) {
  const auto has_start = [&](const Subscription& one) {
    return one.start && one.source == shard.type();
  };
  if (parts_.link.databases() == nullptr || (std::ranges::none_of(registry_.all(), has_start) &&
                                             std::ranges::none_of(unlisted_.all(), has_start)))
    return true;
  if (shard.awaited_digest == 0) shard.awaited_digest = begun_ + 1;
  const Place place{shard.type(), shard.database};
  const Calls& calls = calls_[place];
  if (calls.succeeded >= shard.awaited_digest) return true;
  if (!calls.is_open && !calls.has_failed) ask(place);
  return false;
}

// After a damaged or lost list, the start may be older than the lease.
void MoveCheck::before_adopting(const Registry& next) const {
  if (parts_.link.databases() == nullptr) return;
  for (const Subscription& one : next.all()) {
    const Subscription* const known = registry_.find(one.receiver, one.source);
    if (!one.start || (known != nullptr && has_same_start(*known, one))) continue;
    for (DurableShard* const shard : parts_.source_shards(one.source)) {
      shard->awaited_digest = 0;
      shard->knows_releases = false;  // so that it asks again
    }
  }
}

bool MoveCheck::has_lost_floor(const Subscription& one) const {
  if (lost_.empty()) return false;
  const auto found = lost_.find({one.receiver, one.source});
  return found != lost_.end() && has_same_start(found->second, one);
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
  auto answered = [this, place, number = ++begun_](const Result<std::uint64_t>& result) {
    Calls& calls = calls_[place];
    calls.is_open = false;
    --open_calls_;
    if (!result) {
      calls.has_failed = true;
      retry_at_ = std::min(retry_at_, parts_.context.now + runtime::StoreLink::kRetryDelay);
      return;
    }
    calls.succeeded = number;
    on_answer(place, *result);
    parts_.entities.table.unpause(runtime::Pause::no_store);
  };
  dynamic_cast<EpochFloor&>(*parts_.link.database(place.second))
      .digest_older_moves(place.first, parts_.link.then(place.second, std::move(answered)));
}

void MoveCheck::on_answer(const Place& place, std::uint64_t digest) {
  const auto check = [&](const Subscription& one) {
    if (one.source == place.first && one.has_lost_floor_in(place.second, digest))
      lost_.insert_or_assign({one.receiver, one.source}, one);
  };
  std::ranges::for_each(unlisted_.all(), check);
  std::ranges::for_each(registry_.all(), check);
}

}  // namespace shardbus::subscription

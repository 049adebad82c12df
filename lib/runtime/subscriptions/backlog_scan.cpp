#include "runtime/subscriptions/backlog_scan.hpp"

#include "core/subscription/unlisted.hpp"

namespace shardbus::subscription {
namespace {

constexpr Duration kScanPeriod = std::chrono::seconds(3);

}  // namespace

Time BacklogScan::next_deadline() const {
  constexpr std::size_t kQueuedLoadsMax = 512;
  if (reading_ || !parts_.leases.holds_any(database_) || !flow_.wants_more() ||
      parts_.loader.queued(database_) > kQueuedLoadsMax)
    return kNever;
  return query_ || grants_ != parts_.leases.grants() ? not_before_ : std::max(next_, not_before_);
}

void BacklogScan::step() {
  const Time now = parts_.context.now;
  if (next_deadline() > now) return;
  if (!query_) {
    const Subscription& subscription = flow_.subscription();
    may_have_presumed_ |= grants_ != parts_.leases.grants();
    grants_ = parts_.leases.grants();
    next_ = subscription.removed ? kNever : now + kScanPeriod;
    spent_ = {};
    // A type that now stores states may still have marks, which spare its former events.
    const std::vector<DurableShard*> shards = subscription.removed
                                                  ? parts_.served_shards(subscription.source)
                                                  : parts_.source_shards(subscription.source);
    if (std::ranges::count(shards, database_, &DurableShard::database) == 0) return;
    begin(subscription.number);
  }
  reading_ = true;
  auto done = [this, alive = weak_from_this(), now](const Result<std::vector<BacklogRow>>& rows) {
    if (alive.expired()) return;
    reading_ = false;
    spent_ += parts_.context.now - now;
    if (rows) return on_page(*rows);
    not_before_ = parts_.context.now + 5 * runtime::StoreLink::kRetryDelay;
  };
  dynamic_cast<BacklogReader&>(*parts_.link.database(database_))
      .read_backlog(*query_, parts_.link.completions()->into_pass(std::move(done)));
}

void BacklogScan::begin(std::uint32_t number) {
  query_ = Mark::query(flow_.subscription().source, number);
  query_->with_revisions = false;
}

void BacklogScan::on_page(const std::vector<BacklogRow>& rows) {
  const runtime::TypeInfo& type = *parts_.catalog.find(query_->type);
  for (const BacklogRow& row : rows) {
    const std::optional<ShardId> number = type.find_shard(row.id);
    DurableShard* const shard = number ? parts_.served(type, *number) : nullptr;
    if (shard == nullptr) continue;
    const std::optional<Mark> mark = Mark::decode(row.due_ms, row.payload);
    if (lists_presumed_ && (!mark || mark->receiver != flow_.subscription().receiver)) continue;
    may_have_presumed_ |= lists_presumed_;
    next_ = std::min(next_, parts_.context.now + kScanPeriod);
    if (mark && !flow_.wants(*mark)) continue;
    Record& record = runtime::DurableTable::record(*shard, row.id);
    record.loaded ? flow_.wake(record, false) : parts_.loader.load(record);
  }
  if (query_->continue_after(rows)) return;
  lists_presumed_ = !lists_presumed_ && std::exchange(may_have_presumed_, false);
  if (lists_presumed_) return begin(Unlisted::kPresumedNumber);
  query_.reset();
  // Many parked sources must not keep the database busy.
  if (parts_.context.config.test == nullptr) not_before_ = parts_.context.now + 4 * spent_;
}

}  // namespace shardbus::subscription

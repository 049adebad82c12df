#include "runtime/durable/due_scan.hpp"

namespace shardbus::runtime {

Time DueScan::next_deadline() const {
  constexpr std::size_t kQueuedLoadsMax = 1024;
  const Usage& outbox = parts_.table.outbox();
  if (busy_ || parts_.leases.held() == 0 || loader_.queued(database_) > kQueuedLoadsMax ||
      outbox.items >= Outbox::kNodeLimit.items || outbox.bytes >= Outbox::kNodeLimit.bytes) {
    return kNever;
  }
  return !scans_.empty() || grants_ != parts_.leases.grants() ? context_.now : next_;
}

void DueScan::plan() {
  grants_ = parts_.leases.grants();
  next_ = context_.now + Reminders::kHorizon / 3;
  auto scan = scans_.end();
  for (const DurableShard& shard : parts_.table.shards()) {
    if (!shard.serves() || shard.database != database_) continue;
    if (scan == scans_.end() || scan->kind != &shard.entities.kind)
      scan = std::ranges::find(scans_, &shard.entities.kind, &Scan::kind);
    if (scan == scans_.end()) {
      const std::int64_t until = parts_.reminders.horizon();
      scan = scans_.insert(scan, {&shard.entities.kind, {shard.type(), {}, until}});
    }
    scan->query.shards.push_back(shard.number);
  }
}

void DueScan::step() {
  if (next_deadline() > context_.now) return;
  if (scans_.empty()) plan();
  if (scans_.empty()) return;
  busy_ = true;
  const auto done = [this](Result<std::vector<std::string>> ids) {
    busy_ = false;
    if (ids) return on_page(*ids);
    scans_.pop_back();
    next_ = context_.now + 5 * StoreLink::kRetryDelay;
  };
  parts_.link.database(database_)->find_due(scans_.back().query, parts_.link.then(database_, done));
}

void DueScan::on_page(const std::vector<std::string>& ids) {
  Scan& scan = scans_.back();
  for (const std::string& id : ids) {
    const std::optional<ShardId> number = scan.kind->info->find_shard(id);
    if (!number || number->value >= scan.kind->shards.size()) continue;
    const EntityShard* const shard = scan.kind->shards[number->value].get();
    if (shard == nullptr || shard->durable == nullptr || !shard->durable->serves()) continue;
    Record& record = DurableTable::record(*shard->durable, id);
    record.loaded ? parts_.reminders.watch(record) : loader_.load(record);
  }
  if (ids.size() < scan.query.limit) return scans_.pop_back();
  scan.query.after = ids.back();
}

}  // namespace shardbus::runtime

#include "runtime/durable/leases.hpp"

#include <algorithm>

#include "wire/partition_codec.hpp"

namespace shardbus::runtime {

namespace {

std::string layout_of(const DurableShard& shard) {
  return shard.entities.kind.info->layout();
}

std::string describe_lease(const DurableShard& shard) {
  return "type=" + shard.type() + " shard=" + std::to_string(shard.entities.id.value);
}

}  // namespace

Leases::Leases(EntityRuntime& entities, Links& links, StoreLink& link, DurableTable& table,
               Calls& calls)
    : context_(entities.context),
      entities_(entities),
      links_(links),
      link_(link),
      table_(table),
      calls_(calls),
      shared_(link.store().describe().shared),
      interval_(context_.config.store.lease_time / 4) {}

void Leases::want(DurableShard& shard) {
  if (!std::exchange(shard.wanted, true)) next_acquire_ = context_.now;
}

void Leases::release(DurableShard& shard) {
  shard.wanted = false;
  shard.refusal.clear();
  if (!shard.serves()) return;
  shard.releasing = true;
  table_.batch(shard);
}

void Leases::on_released(DurableShard& shard) {
  --held_;
  shard.epoch = 0;
  shard.releasing = false;
  shard.sent = nullptr;
  if (shard.entities.active > 0)
    entities_.moves.interrupt(shard.entities, "the shard's lease ended");
  for (const auto& [id, late] : std::exchange(shard.late_replies, {})) calls_.fail_late(late);
  shard.records = DurableShard::Records(0, shard.records.hash_function());
  if (shard.wanted) next_acquire_ = context_.now;
  if (shard.entities.backend != nullptr) entities_.reschedule(shard.entities);
}

void Leases::lose(DurableShard& shard, Errc code, const std::string& why) {
  context_.count(Count::leases_lost);
  if (lost_++ == 0)
    first_lost_ =
        describe_lease(shard) + " epoch=" + std::to_string(shard.epoch) + " reason=" + why;
  if (code != Errc::stale_owner) {  // a store may grant leases and still refuse every write
    constexpr std::uint32_t kDoublingsMax = 5;
    shard.acquire_at =
        context_.now + milliseconds((50 << std::min(shard.failures++, kDoublingsMax)) - 50);
    shard.refusal = why;
  }
  shard.releasing = true;  // so that nothing more is written
  entities_.moves.interrupt(shard.entities, why);
  const std::unique_ptr<Batch> open = std::move(shard.open);
  on_released(shard);
  if (open != nullptr) refuse(*open, code, why);
  entities_.table.unpause(Pause::no_credit);
}

void Leases::refuse(Batch& batch, Errc code, std::string_view why) {
  if (batch.shard.calls_out) code = Errc::unknown_outcome;
  for (const Calls::Call& call : std::exchange(batch.calls, {})) calls_.fail(*call, code, why);
  for (auto& action : std::exchange(batch.actions, {})) action(false);
}

void Leases::step() {
  if (lost_ > 0) {
    context_.listener->log(LogLevel::warn, "lease.lost",
                           "shards=" + std::to_string(std::exchange(lost_, 0)) + " " + first_lost_);
  }
  if (!acquiring_ && next_acquire_ <= context_.now) acquire();
  if (!renewing_ && held_ > 0 && next_renewal_ <= context_.now) renew();
}

Time Leases::next_deadline() const {
  return std::min(acquiring_ ? kNever : next_acquire_,
                  renewing_ || held_ == 0 ? kNever : next_renewal_);
}

// The epoch makes any takeover safe. This rule keeps two sides of a partition from taking turns.
bool Leases::may_displace(const store::Owner& holder) const {
  const NodeInfo& self = context_.config.self;
  const NodeInfo* const namesake =
      holder.name == self.name ? &self : links_.info(links_.find_by_name(holder.name));
  if (namesake != nullptr && namesake->incarnation > holder.incarnation) return true;
  const std::vector<NodeKey>& members = context_.agreed_members;
  return links_.gone().contains(NodeKey{holder.key}) && !members.empty() &&
         std::ranges::count(members, NodeKey{holder.key}) == 0;
}

void Leases::acquire() {
  next_acquire_ = kNever;
  std::vector<DurableShard*> asked;
  std::vector<store::LeaseRequest> requests;
  for (DurableShard& shard : table_.shards()) {
    if (!shard.wanted || shard.epoch != 0) continue;
    if (shard.acquire_at > context_.now) {
      next_acquire_ = std::min(next_acquire_, shard.acquire_at);
      continue;
    }
    shard.acquiring = true;
    // The leases of an embedded store never expire, so a pin would lock out the next incarnation.
    shard.pinned = shared_ && shard.entities.kind.behaviour.durability.reads == Reads::leased;
    asked.push_back(&shard);
    const TypeInfo& type = *shard.entities.kind.info;
    shard.number = type.store_number(shard.entities.id);
    requests.push_back({shard.type(), shard.number, layout_of(shard),
                        may_displace(shard.holder) ? shard.holder.key : 0, shard.pinned,
                        type.map().version});
  }
  if (asked.empty()) return;
  acquiring_ = true;
  const auto done = [this, asked, sent = context_.now](Result<Store::Timed<store::Lease>> result) {
    acquiring_ = false;
    next_acquire_ = std::min(next_acquire_, context_.now + StoreLink::kRetryDelay);
    for (DurableShard* const shard : asked) shard->acquiring = false;
    if (!result) return entities_.table.sweep_by(context_.now);
    link_.observe_clock(sent, result->now_ms);
    const std::size_t before = held_;
    for (std::size_t i = 0; i < asked.size(); ++i) {
      const store::Lease& lease = result->results.at(i);
      lease.granted ? on_grant(*asked[i], lease, sent) : on_refusal(*asked[i], lease);
    }
    if (held_ == before) return;
    ++grants_;
    publish_fences();
    entities_.table.unpause(Pause::no_store);
  };
  const NodeInfo& self = context_.config.self;
  link_.store().acquire({self.key.value, self.name, self.incarnation},
                        context_.config.store.lease_time, std::move(requests), link_.then(done));
}

void Leases::on_grant(DurableShard& shard, const store::Lease& lease, Time sent) {
  ++held_;
  shard.epoch = lease.epoch;
  shard.holder = {};
  shard.refusal.clear();
  extend(shard, sent);
  next_renewal_ = std::min(next_renewal_, sent + interval_);
  if (!shard.wanted) release(shard);
}

void Leases::on_refusal(DurableShard& shard, const store::Lease& lease) {
  context_.count(Count::lease_retries);
  if (lease.partition.version > 0) return report_stored_map(shard, lease.partition);
  const bool is_new = std::exchange(shard.holder, lease.holder).key != lease.holder.key;
  if (is_new && may_displace(lease.holder)) {
    next_acquire_ = context_.now;
    return;
  }
  shard.refusal = lease.layout == layout_of(shard)
                      ? "node '" + lease.holder.name +
                            "' holds the shard's lease until it expires; if that node is running, "
                            "give both the same seeds, or different cluster names"
                      : "the type is leased with " + lease.layout + " and this node has " +
                            layout_of(shard) + "; stop all nodes to change that";
  if (context_.now < last_logged_ + std::chrono::seconds(5) && last_logged_ != Time{}) return;
  last_logged_ = context_.now;
  context_.listener->log(LogLevel::warn, "lease.waiting",
                         describe_lease(shard) + " reason=" + shard.refusal);
}

// The owner that stored it may have died before it could tell anybody.
void Leases::report_stored_map(DurableShard& shard, const store::Partition& stored) {
  PartitionAnswer found{{}, context_.self(), {}};
  const bool readable = wire::decode_stored_map(stored.map, found.type) == Errc::ok;
  shard.refusal = "the store has partition map " + std::to_string(stored.version) +
                  (readable ? ", which this node has not adopted yet; all nodes must support splits"
                            : ", which this node cannot read; upgrade it");
  if (readable) context_.listener->on_control(context_.self(), std::move(found));
}

// A tenth of the lease allows for clocks that run at different rates.
void Leases::extend(DurableShard& shard, Time sent) const {
  const Time until = shard.pinned ? sent + context_.config.store.lease_time * 9 / 10 : Time{};
  shard.valid_until = shared_ ? until : kNever;
}

void Leases::publish_fences() {
  const std::lock_guard lock(mutex_);
  fences_.clear();
  for (const DurableShard& shard : table_.shards()) {
    if (shard.epoch != 0) fences_.push_back(shard.fence());
  }
}

void Leases::renew() {
  publish_fences();
  std::vector<std::pair<DurableShard*, std::uint64_t>> asked;
  for (DurableShard& shard : table_.shards()) {
    if (shard.epoch != 0) asked.emplace_back(&shard, shard.epoch);
  }
  renewing_ = true;
  next_renewal_ = context_.now + interval_;
  const auto done = [this, asked,
                     sent = context_.now](Result<Store::Timed<store::Outcome>> result) {
    renewing_ = false;
    if (!result) {
      next_renewal_ = context_.now + StoreLink::kRetryDelay;
      return;
    }
    link_.observe_clock(sent, result->now_ms);
    for (std::size_t i = 0; i < asked.size(); ++i) {
      DurableShard& shard = *asked[i].first;
      if (shard.epoch != asked[i].second || shard.releasing) continue;
      result->results.at(i) == store::Outcome::committed
          ? extend(shard, sent)
          : lose(shard, Errc::stale_owner, "the lease expired or was taken over");
    }
  };
  link_.store().renew(context_.config.store.lease_time, fences_, link_.then(done));
}

void Leases::keep_alive(Time now) {
  const std::lock_guard lock(mutex_);
  if (fences_.empty() || now < kept_alive_ + interval_) return;
  kept_alive_ = now;
  link_.store().renew(context_.config.store.lease_time, fences_, [](const auto& /*result*/) {});
}

}  // namespace shardbus::runtime

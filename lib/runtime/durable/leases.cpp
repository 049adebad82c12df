#include "runtime/durable/leases.hpp"

#include <algorithm>

namespace shardbus::runtime {

namespace {

std::string layout_of(const DurableShard& shard) {
  return shard.entities.kind.info->layout();
}

std::string describe_lease(const DurableShard& shard) {
  return "type=" + shard.type() + " shard=" + std::to_string(shard.entities.id.value);
}

bool has_moved(const DatabaseSet* databases, const DurableShard& shard) {
  return databases != nullptr &&
         databases->home(shard.type(), shard.fence().shard) != shard.database;
}

// A call has to end long before its leases do. Shards with messages go first, and the others take
// turns. True: some that were left out should follow at once.
bool keep_most_urgent(std::vector<DurableShard*>& shards, Time now) {
  constexpr std::size_t kPerCall = 2048;
  if (shards.size() <= kPerCall) return false;
  const auto was_just_asked = [now](const DurableShard* one) {
    return now < one->asked_at + StoreLink::kRetryDelay;
  };
  std::ranges::stable_sort(shards, {}, [&](const DurableShard* one) {
    return std::pair(one->entities.cells.size() == 0 || was_just_asked(one), one->asked_at);
  });
  const bool more = !was_just_asked(shards[kPerCall]);
  shards.resize(kPerCall);
  return more;
}

}  // namespace

Leases::Leases(EntityRuntime& entities, Links& links, StoreLink& link, DurableTable& table)
    : context_(entities.context),
      entities_(entities),
      links_(links),
      link_(link),
      table_(table),
      maps_(context_, link),
      shared_(link.store().describe().shared),
      interval_(link.renewal_interval()) {
  if (link.databases() != nullptr) link.databases()->announce(context_.self().value);
}

void Leases::want(DurableShard& shard) {
  if (!std::exchange(shard.wanted, true)) next_acquire_ = context_.now;
}

void Leases::release(DurableShard& shard) {
  shard.wanted = false;
  shard.next_map = 0;
  shard.refusal.clear();
  if (shard.serves()) give_back(shard);
}

void Leases::give_back(DurableShard& shard) {
  shard.releasing = true;
  table_.batch(shard);
  if (std::exchange(shard.passed_over, false)) table_.queue(shard);
}

void Leases::on_released(DurableShard& shard) {
  --held_;
  --calling_[shard.database].held;
  shard.following = shard.passed_over = shard.knows_releases = false;
  shard.epoch = shard.awaited_read = shard.awaited_registry = shard.awaited_lapse = 0;
  shard.releasing = false;
  shard.sent = nullptr;
  shard.entities.progress.awaited_lease = kNever;
  shard.entities.output.queue.on_lease_ended();
  if (shard.entities.watched != nullptr) shard.entities.watched->on_lost(shard.entities);
  if (shard.entities.active > 0)
    entities_.moves.interrupt(shard.entities, "the shard's lease ended");
  for (const auto& [id, late] : std::exchange(shard.late_replies, {}))
    entities_.outputs.fail_unsaved(late);
  shard.last_found = nullptr;
  shard.records = DurableShard::Records(0, shard.records.hash_function());
  if (shard.wanted) next_acquire_ = context_.now;
  if (shard.entities.backend != nullptr) entities_.reschedule(shard.entities);
}

bool Leases::has_failed_over(const DurableShard& shard) const {
  return link_.database(shard.database)->timeline().number > shard.timeline.number;
}

void Leases::lose(DurableShard& shard, Errc code, std::string why) {
  if (code == Errc::stale_owner && has_failed_over(shard)) {
    why = "the database has failed over";
    calling_[shard.database].next_renewal = context_.now;  // which ends the other leases
  }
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
  const std::unique_ptr<Batch> bounced = std::move(shard.bounced);
  on_released(shard);
  if (bounced != nullptr) table_.end(*bounced, code, why);
  if (open != nullptr) table_.end(*open, code, why);
  entities_.table.unpause(Pause::no_credit);
}

void Leases::drop_all(std::string_view why) {
  for (std::size_t i = 0; i < table_.shards().size(); ++i) {  // callbacks may add to it
    DurableShard& shard = table_.shards()[i];
    if (shard.epoch != 0) lose(shard, Errc::stale_owner, std::string(why));
  }
  lost_ = 0;
}

void Leases::step() {
  if (lost_ > 0) {
    context_.listener->log(LogLevel::warn, "lease.lost",
                           "shards=" + std::to_string(std::exchange(lost_, 0)) + " " + first_lost_);
  }
  if (!to_follow_.empty()) {
    for (const auto& [database, shards] : std::exchange(to_follow_, {})) follow(database, shards);
  }
  if (next_acquire_ <= context_.now) acquire();
  for (std::uint32_t database = 0; database < calling_.size(); ++database) {
    if (calling_[database].renewal() <= context_.now) renew(database);
    if (next_lapse(database) <= context_.now) lose_unconfirmed(database);
  }
}

Time Leases::next_deadline() const {
  Time next = to_follow_.empty() ? next_acquire_ : context_.now;
  for (std::uint32_t database = 0; database < calling_.size(); ++database)
    next = std::min({next, calling_[database].renewal(), next_lapse(database)});
  return next;
}

Time Leases::next_lapse(std::uint32_t database) const {
  return holds_any(database) ? std::max(link_.silent_at(database), calling_[database].next_lapse)
                             : kNever;
}

void Leases::lose_unconfirmed(std::uint32_t database) {
  const std::string& failure = link_.failure(database);
  const std::string why =
      "the store has not confirmed the lease" + (failure.empty() ? "" : ": " + failure);
  Time next = kNever;
  for (DurableShard& shard : table_.shards()) {
    if (shard.epoch == 0 || shard.database != database) continue;
    if (shard.confirmed_until <= context_.now) {
      lose(shard, Errc::store_unavailable, why);
    } else {
      next = std::min(next, shard.confirmed_until);
    }
  }
  calling_[database].next_lapse = next;
}

void Leases::assign(DurableShard& shard, std::uint32_t database) {
  if (database >= calling_.size()) calling_.resize(database + 1);
  table_.assign(shard, database);
  if (shard.entities.kind.durable != nullptr)
    shard.entities.backlog = &entities_.table.durable_backlog(database);
}

void Leases::on_stale(DurableShard& shard) {
  if (link_.databases() == nullptr || has_failed_over(shard))
    return lose(shard, Errc::stale_owner, kEnded);
  if (!std::exchange(shard.following, true)) to_follow_[shard.database].push_back(&shard);
}

// Also for shards that were refused a lease, which only need to know where to ask next.
void Leases::follow(std::uint32_t database, const Shards& shards) {
  std::vector<store::Fence> fences;
  fences.reserve(shards.size());
  for (const DurableShard* const shard : shards) fences.push_back(shard->fence());
  auto done = [this, database, shards, fences](Result<std::vector<store::Relocation>> result) {
    for (std::size_t i = 0; i < shards.size(); ++i) {
      DurableShard& shard = *shards[i];
      if (shard.database != database || shard.epoch != fences[i].epoch) continue;
      const store::Relocation to = result ? result->at(i) : store::Relocation{database};
      if (shard.following) {
        on_followed(shard, to);
      } else if (shard.epoch == 0 && to.database != database) {
        next_acquire_ = context_.now;
      }
    }
    publish_fences();
  };
  link_.databases()->follow(database, std::move(fences), link_.then(database, std::move(done)));
}

void Leases::on_followed(DurableShard& shard, store::Relocation to) {
  shard.following = false;
  if (to.epoch == 0 || has_failed_over(shard)) {
    if (shard.bounced != nullptr) context_.count(Count::stale_commits);
    return lose(shard, Errc::stale_owner, kEnded);
  }
  // Idle shards have probably moved too, and should stop depending on the source.
  calling_[shard.database].next_renewal = context_.now;
  --calling_[shard.database].held;
  assign(shard, to.database);
  ++calling_[shard.database].held;
  calling_[shard.database].next_renewal = context_.now;
  shard.epoch = to.epoch;
  shard.timeline = link_.database(to.database)->timeline();
  calling_[to.database].next_lapse = {};
  table_.queue(shard);
  ++grants_;
  entities_.table.unpause(shard.entities);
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
  std::map<std::uint32_t, Shards> wanted;
  for (DurableShard& shard : table_.shards()) {
    if (!shard.wanted || shard.epoch != 0 || shard.acquiring) continue;
    if (const Time at = std::max(shard.acquire_at, shard.asks_again_at); at > context_.now) {
      next_acquire_ = std::min(next_acquire_, at);
      continue;
    }
    shard.number = shard.entities.kind.info->store_number(shard.entities.id);
    if (const DatabaseSet* const databases = link_.databases())
      assign(shard, databases->home(shard.type(), shard.fence().shard));
    if (shard.next_map != 0) {
      store_map(shard);
    } else if (calling_[shard.database].acquiring) {
      calling_[shard.database].more_wanted = true;
    } else {
      wanted[shard.database].push_back(&shard);
    }
  }
  for (auto& [database, asked] : wanted) {
    calling_[database].more_wanted = keep_most_urgent(asked, context_.now);
    acquire_from(database, asked);
  }
}

// After a failure the lease is asked for again, which displaces a holder that is gone.
void Leases::store_map(DurableShard& shard) {
  shard.acquiring = true;
  maps_.store_own(shard, [this, &shard](bool stored) {
    shard.acquiring = false;
    if (!stored) shard.asks_again_at = context_.now + StoreLink::kRetryDelay;
    next_acquire_ = context_.now;
  });
}

void Leases::acquire_from(std::uint32_t database, const Shards& asked) {
  std::vector<store::LeaseRequest> requests;
  for (DurableShard* const one : asked) {
    DurableShard& shard = *one;
    shard.acquiring = true;
    shard.asked_at = context_.now;
    // The leases of an embedded store never expire, so a pin would lock out the next incarnation.
    shard.pinned = shared_ && shard.entities.kind.behaviour.durability.reads == Reads::leased;
    const TypeInfo& type = *shard.entities.kind.info;
    requests.push_back({shard.type(), shard.number, layout_of(shard),
                        may_displace(shard.holder) ? shard.holder.key : 0, shard.pinned,
                        type.map().version});
  }
  calling_[database].acquiring = true;
  const auto done = [this, database, asked,
                     sent = context_.now](Result<Store::Timed<store::Lease>> result) {
    if (!result) {
      end_call(database, asked);
      return entities_.table.sweep_by(context_.now);
    }
    link_.observe_clock(database, sent, result->now_ms);
    Shards granted;
    for (std::size_t i = 0; i < asked.size(); ++i) {
      if (result->results.at(i).granted) granted.push_back(asked[i]);
    }
    maps_.check(
        database, std::move(granted),
        [this, database, asked, sent, leases = std::move(result->results)](const Shards& unusable) {
          end_call(database, asked);
          on_acquired(asked, leases, unusable, sent);
        });
  };
  const NodeInfo& self = context_.config.self;
  link_.database(database)->acquire({self.key.value, self.name, self.incarnation},
                                    context_.config.store.lease_time, std::move(requests),
                                    link_.then(database, done));
}

void Leases::end_call(std::uint32_t database, const Shards& asked) {
  calling_[database].acquiring = false;
  const bool more = std::exchange(calling_[database].more_wanted, false);
  next_acquire_ =
      std::min(next_acquire_, more ? context_.now : context_.now + StoreLink::kRetryDelay);
  for (DurableShard* const shard : asked) shard->acquiring = false;
}

void Leases::on_acquired(const Shards& asked, const std::vector<store::Lease>& leases,
                         const Shards& unusable, Time sent) {
  const std::size_t before = held_;
  for (std::size_t i = 0; i < asked.size(); ++i) {
    DurableShard& shard = *asked[i];
    if (!leases.at(i).granted) {
      on_refusal(shard, leases[i]);
      continue;
    }
    on_grant(shard, leases[i], sent);
    if (!shard.wanted) {
      release(shard);
    } else if (std::ranges::count(unusable, &shard) > 0) {
      if (shard.next_map == 0) shard.asks_again_at = context_.now + StoreLink::kRetryDelay;
      give_back(shard);
    }
  }
  if (held_ == before) return;
  ++grants_;
  publish_fences();
  entities_.table.unpause(Pause::no_store);
}

void Leases::on_grant(DurableShard& shard, const store::Lease& lease, Time sent) {
  Calling& calling = calling_[shard.database];
  ++held_;
  ++calling.held;
  context_.count(Count::lease_acquisitions);
  shard.epoch = lease.epoch;
  shard.owner = context_.self().value;
  shard.timeline = {link_.database(shard.database)->timeline().database, lease.timeline};
  calling.next_lapse = {};
  shard.holder = {};
  extend(shard, sent);
  calling.next_renewal = std::min(calling.next_renewal, sent + interval_);
}

void Leases::on_refusal(DurableShard& shard, const store::Lease& lease) {
  context_.count(Count::lease_retries);
  shard.contested =
      lease.holder.key != 0 || lease.partition.version > 0 || lease.layout != layout_of(shard);
  if (lease.partition.version > 0) return maps_.report(shard, lease.partition);
  const DatabaseSet* const databases = link_.databases();
  if (databases != nullptr) to_follow_[shard.database].push_back(&shard);
  const bool is_new = std::exchange(shard.holder, lease.holder).key != lease.holder.key;
  if (is_new && may_displace(lease.holder)) {
    next_acquire_ = context_.now;
    return;
  }
  if (databases != nullptr && lease.holder.key == 0 && lease.layout == layout_of(shard))
    return;  // it is in another database
  shard.refusal = lease.layout == layout_of(shard)
                      ? "node '" + lease.holder.name +
                            "' holds the shard's lease until it expires; if that node is running, "
                            "give both the same seeds, or different cluster names"
                      : "the type is leased with " + lease.layout + " and this node has " +
                            layout_of(shard) + "; stop all nodes to change that";
  if (databases != nullptr && lease.layout != layout_of(shard) && databases->lists(shard.type()))
    shard.refusal += ", after moving all its shards to the first database and dropping the source";
  if (context_.now < last_logged_ + std::chrono::seconds(5) && last_logged_ != Time{}) return;
  last_logged_ = context_.now;
  context_.listener->log(LogLevel::warn, "lease.waiting",
                         describe_lease(shard) + " reason=" + shard.refusal);
}

// A tenth of the lease allows for clocks that run at different rates.
void Leases::extend(DurableShard& shard, Time sent) {
  shard.confirmed_until = shared_ ? sent + context_.config.store.lease_time * 9 / 10 : kNever;
  shard.valid_until = shard.pinned || !shared_ ? shard.confirmed_until : Time{};
  if (std::exchange(shard.passed_over, false)) table_.queue(shard);
}

void Leases::publish_fences() {
  const std::lock_guard lock(mutex_);
  fences_.clear();
  for (const DurableShard& shard : table_.shards()) {
    if (shard.epoch != 0) fences_[shard.database].push_back(shard.fence());
  }
}

void Leases::renew(std::uint32_t database) {
  publish_fences();
  std::vector<std::pair<DurableShard*, std::uint64_t>> asked;
  for (DurableShard& shard : table_.shards()) {
    if (shard.epoch != 0 && shard.database == database) asked.emplace_back(&shard, shard.epoch);
  }
  calling_[database].renewing = true;
  calling_[database].next_renewal = context_.now + interval_;
  const auto done = [this, database, asked,
                     sent = context_.now](Result<Store::Timed<store::Outcome>> result) {
    calling_[database].renewing = false;
    if (!result) {
      calling_[database].next_renewal = context_.now + StoreLink::kRetryDelay;
      for (const auto& [shard, epoch] : asked) {
        if (shard->epoch != epoch || shard->database != database || shard->releasing) continue;
        // A source that failed after a cut-over cannot say so, but the directory does.
        if (has_moved(link_.databases(), *shard))
          lose(*shard, Errc::store_unavailable, "the shard has left a database that is down");
      }
      return;
    }

    for (std::size_t i = 0; i < asked.size(); ++i) {
      DurableShard& shard = *asked[i].first;
      if (shard.epoch != asked[i].second || shard.database != database || shard.releasing) continue;
      const bool renewed = result->results.at(i) == store::Outcome::committed;
      if (renewed) context_.count(Count::lease_renewals);
      renewed ? extend(shard, sent) : on_stale(shard);
    }
  };
  link_.renew(database, fences_.at(database), done);
}

void Leases::keep_alive(Time now) {
  const std::lock_guard lock(mutex_);
  if (fences_.empty() || now < kept_alive_ + interval_) return;
  kept_alive_ = now;
  for (const auto& [database, fences] : fences_)
    link_.database(database)->renew(context_.config.store.lease_time, fences, [](const auto&) {});
}

}  // namespace shardbus::runtime

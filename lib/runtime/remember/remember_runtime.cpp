#include "runtime/remember/remember_runtime.hpp"

#include "base/raised.hpp"
#include "runtime/shared/user_code.hpp"
#include "wire/text.hpp"

namespace shardbus::runtime {

void RememberRuntime::set_owned(EntityShard& shard, bool owned) {
  RememberedIds::Shard& known = ids_.shard(shard);
  if (std::exchange(known.owned, owned) == owned) return;
  const TypeInfo& type = *shard.kind.info;
  // Ids are stored under their original shard, so that a split rewrites none.
  const std::uint32_t root = type.root_of(shard.id).value;
  if (owned) return loads_.push_back({&known, known.stay, type.name, root, type.shard_count});
  ++known.stay;
  known.loaded = false;
  known.ids.clear();
}

bool RememberRuntime::vacate(EntityShard& shard) {
  const RememberedIds::Shard& known = ids_.shard(shard);
  set_owned(shard, false);
  const bool overdue = context_.now - shard.draining_since >= context_.config.handoff_timeout;
  return (known.unwritten.empty() && known.writing == 0) || !write_failure_.empty() || overdue;
}

bool RememberRuntime::may_activate(Work& work) {
  const RememberOptions& options = context_.config.remember;
  set_owned(*work.shard, true);
  RememberedIds::Shard& shard = ids_.shard(*work.shard);
  const std::string_view id = work.cell->id();
  const RememberedIds::Entry* const entry = RememberedIds::find(shard, id);
  if (entry != nullptr &&
      (entry->stored == RememberedIds::Stored::yes || (entry->wanted && entry->has_run)))
    return true;
  if (!write_failure_.empty()) {
    if (options.on_failure == RememberFailure::fail_open || work.state.arrived()) return true;
    if (entry != nullptr && shard.loaded) ids_.forget(shard, id);
    entities_.turns.refuse_queued(work, Turns::Which::all, Errc::store_unavailable,
                                  "the entity cannot be remembered: " + write_failure_);
    return false;
  }
  // Only the load shows whether the store works for this shard. A moved entity has started before.
  const bool needs_load =
      !shard.loaded && options.on_failure == RememberFailure::fail_closed && !work.state.arrived();
  if (needs_load && !load_failure_.empty()) {
    entities_.turns.refuse_queued(work, Turns::Which::all, Errc::store_unavailable,
                                  "the remembered ids cannot be read: " + load_failure_);
    return false;
  }
  if (!needs_load && unwritten() < options.queue) {
    if (options.mode == RememberMode::write_behind) return true;
    restarts_.add(shard, id, ids_.remember(shard, id));  // its message may expire meanwhile
  }
  waiting_.emplace(work.shard->key(), id);
  return false;
}

void RememberRuntime::on_step(EntityShard& shard, std::string_view id, Step step) {
  RememberedIds::Shard& known = ids_.shard(shard);
  if (step == Step::activated) {
    ids_.remember(known, id);
    return;
  }
  if (step == Step::passivated) {
    // A long outage must not collect every id that came and went. At worst one restarts in vain.
    return ids_.forget(known, id,
                       !write_failure_.empty() && unwritten() >= context_.config.remember.queue);
  }
  RememberedIds::Entry* const entry = RememberedIds::find(known, id);
  if (entry == nullptr) return;
  if (step == Step::failed_to_start && !entry->has_run && known.loaded)
    return ids_.forget(known, id);
  entry->has_run = true;
  if (shard.mode != EntityShard::Mode::moving) restarts_.add(known, id, *entry);
}

void RememberRuntime::receive() {
  const Raised queue_only(context_.in_user_code);
  completions_->run();
  if (!closing_ && restarts_.next_deadline() <= context_.now) restarts_.step();
}

Time RememberRuntime::next_round() const {
  if (busy_) return kNever;
  if (!flushes_.empty()) return context_.now;
  const bool writes = ids_.unwritten() > 0 || !waiting_.empty() || !write_failure_.empty();
  return std::min(writes ? write_at_ : kNever, loads_.empty() ? kNever : load_at_);
}

Time RememberRuntime::next_deadline() const {
  if (completions_->any()) return context_.now;
  return std::max(context_.now,
                  std::min(next_round(), closing_ ? kNever : restarts_.next_deadline()));
}

void RememberRuntime::send() {
  constexpr std::size_t kLoadsPerRound = 32;
  if (next_round() > context_.now) return;
  Round round{ids_.begin_write()};
  round.flushes = flushes_.size();
  for (; load_at_ <= context_.now && !loads_.empty() && round.loads.size() < kLoadsPerRound;
       loads_.pop_front()) {
    if (loads_.front().stay == loads_.front().shard->stay)
      round.loads.push_back(std::move(loads_.front()));
  }
  busy_ = true;
  writing_ = round.write.changes.size();
  auto done = completions_->into_pass([this](Round result) { on_round(std::move(result)); });
  node_.lock()->run_store_call([store = context_.config.remember.custom, round = std::move(round),
                                done = std::move(done)]() mutable {
    round.run(*store);
    done(std::move(round));
  });
}

void RememberRuntime::Round::run(RememberStore& store) {
  const auto attempt = [](const auto& call) {
    const std::string failure = failure_of(call);
    return failure.empty() ? Status() : Status(Errc::store_unavailable, failure);
  };
  if (!write.changes.empty()) written = attempt([&] { store.write(write.changes).check(); });
  Status last;  // after one failure, the others would each wait for a timeout
  for (Load& load : loads) {
    if (last)
      last =
          attempt([&] { load.ids = store.load(load.type, load.number, load.shard_count).value(); });
    load.outcome = last;
  }
}

void RememberRuntime::on_round(Round round) {
  constexpr Duration kRetryDelay = milliseconds(250);
  busy_ = false;
  writing_ = 0;
  ids_.end_write(round.write, round.written.ok());
  for (std::size_t i = 0; round.written && i < round.write.changes.size(); ++i) {
    RememberedIds::Shard* const shard = round.write.shards[i];
    const bool moved_on = shard != nullptr && shard->entities->backend == nullptr;
    if (moved_on && round.write.changes[i].remembered)
      restarts_.add_routed(*shard, round.write.changes[i].id);
  }
  report(round.written, write_failure_);
  if (!round.written) write_at_ = context_.now + kRetryDelay;
  if (!round.loads.empty()) report(round.loads.back().outcome, load_failure_);
  announce_health();
  bool failed = false;
  for (Load& load : round.loads) {
    if (load.outcome) {
      on_loaded(load);
    } else {  // the one that failed goes last, so that it does not hold up the others
      std::exchange(failed, true) ? loads_.push_front(std::move(load))
                                  : loads_.push_back(std::move(load));
      load_at_ = context_.now + kRetryDelay;
    }
  }
  for (const auto& [key, id] : std::exchange(waiting_, {})) {
    const Cell* const cell = entities_.table.shard(key).cells.find(id);
    if (cell != nullptr && cell->work != nullptr) entities_.table.schedule(*cell->work);
  }
  for (; round.flushes > 0; --round.flushes, flushes_.pop_front()) flushes_.front()(round.written);
}

void RememberRuntime::on_loaded(const Load& load) {
  RememberedIds::Shard& shard = *load.shard;
  if (load.stay != shard.stay) return;
  shard.loaded = true;
  for (const RememberedId& stored : load.ids) {
    const TypeInfo& type = *shard.entities->kind.info;
    const std::optional<ShardId> home = type.find_shard(stored.id);
    if (!home) continue;
    const ShardId root = type.root_of(*home);
    if (root.value != stored.shard) ids_.relocate(load.type, stored, root);
    if (root.value != load.number) restarts_.add_routed(shard, stored.id);
    if (*home != shard.entities->id) continue;
    const auto change = shard.unwritten.find(stored.id);
    if (change != shard.unwritten.end() && !change->second) continue;
    RememberedIds::Entry& entry = shard.ids[stored.id];
    entry.wanted = entry.has_run = true;
    entry.stored = RememberedIds::Stored::yes;
    restarts_.add(shard, stored.id, entry);
  }
}

void RememberRuntime::report(const Status& outcome, std::string& failure) {
  if (!outcome) context_.count(Count::remember_failures);
  if (std::exchange(failure, outcome.text()).empty() == outcome.ok()) return;
  const bool open = context_.config.remember.on_failure == RememberFailure::fail_open;
  const std::string policy = open ? "policy=fail-open" : "policy=fail-closed";
  if (outcome) return context_.listener->log(LogLevel::info, "remember.recovered", policy);
  context_.listener->log(LogLevel::error, "remember.failed", policy + " error=" + failure);
}

void RememberRuntime::announce_health() {
  constexpr std::size_t kReasonBytesMax = 400;  // so that a page of events fits a frame
  const std::string_view failure = write_failure_.empty() ? load_failure_ : write_failure_;
  if (failing_ != failure.empty()) return;
  failing_ = !failure.empty();
  std::string scratch;
  context_.listener->on_remember_event(
      {.kind = failing_ ? "remember.failed" : "remember.recovered",
       .reason = std::string(wire::clean_text(failure.substr(0, kReasonBytesMax), scratch))});
}

void RememberRuntime::flush(UniqueFunction<void(Status)> done) {
  constexpr std::size_t kFlushesMax = 4096;
  if (flushes_.size() >= kFlushesMax)
    return done({Errc::overloaded, "too many flushes wait for the store of remembered ids"});
  unwritten() == 0 ? done(Status()) : flushes_.push_back(std::move(done));
}

void RememberRuntime::abandon() {
  closing_ = busy_ = true;
  completions_->close();
  for (auto& done : std::exchange(flushes_, {})) done(Status(Errc::stopped));
}

}  // namespace shardbus::runtime

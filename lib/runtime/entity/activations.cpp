#include "runtime/entity/activations.hpp"

#include <array>

namespace shardbus::runtime {

namespace {

ClusterEvent entity_event(const char* kind, const EntityShard& shard, const Cell& cell,
                          const char* reason) {
  return {
      .kind = kind, .type = shard.kind.info->name, .id = std::string(cell.id()), .reason = reason};
}

// The next host may run other code, and an in-memory entity starts empty.
WatchPort::Event watched_end(const EntityShard& shard, std::optional<StopReason> reason) {
  using Event = WatchPort::Event;
  if (!reason || reason == StopReason::moved) return Event::wrote;
  return shard.kind.durable != nullptr ? Event::stopped : Event::wrote_while_stopping;
}

}  // namespace

void Activations::configure(EntityKind& kind, Behaviour behaviour) {
  kind.behaviour = std::move(behaviour);
  const LifecycleOptions& options = kind.options();
  kind.history->set_window(options.operation_window);
  const bool was_durable = kind.durable != nullptr;
  kind.durable = kind.behaviour.persistence != Persistence::none ? table_.durable() : nullptr;
  kind.remember = kind.behaviour.remember ? table_.remember() : nullptr;
  kind.was_stored = kind.was_stored || kind.durable != nullptr || kind.remember != nullptr;
  kind.was_remembered |= kind.remember != nullptr;
  kind.starts_in_turn = kind.behaviour.hooks || kind.remember != nullptr;
  for (const std::unique_ptr<EntityShard>& shard : kind.shards) {
    if (shard == nullptr) continue;
    const bool keeps = was_durable && kind.durable != nullptr && shard->backlog != nullptr;
    if (!keeps) shard->backlog = &table_.backlog_of(kind);
  }
  // A passivation would make the node forget a remembered entity.
  kind.yields_memory =
      context_.config.memory_use != nullptr && kind.durable != nullptr && kind.remember == nullptr;
  kind.passivates =
      kind.yields_memory || options.max_active > 0 || options.idle_timeout.count() > 0;
  kind.overlaps = std::ranges::any_of(kind.behaviour.methods, [](const MethodOptions& method) {
    return method.access != MethodAccess::exclusive;
  });
  kind.reentrant = false;
  for (const MethodOptions& method : kind.behaviour.methods) {
    kind.reentrant |= method.access == MethodAccess::reentrant;
    kind.methods.declare(method.name);
  }
  kind.has_special_methods =
      kind.routes || std::ranges::any_of(kind.behaviour.methods, [&](const MethodOptions& method) {
        return method.access != MethodAccess::read_only || method.waits || method.batch > 0 ||
               method.coalesce || method.cancellable || options.max_concurrency > 0;
      });
  const bool segmented = options.eviction == Eviction::segmented_lru;
  kind.usage.protect_up_to(segmented ? std::size_t{options.max_active} * 4 / 5 : 0);
  std::erase(idling_, &kind);
  if (options.idle_timeout.count() > 0) idling_.push_back(&kind);
  for (const std::unique_ptr<Work>& one :
       table_.works()) {  // messages may have arrived before their host
    Work& work = *one;
    if (work.cell == nullptr || &work.shard->kind != &kind) continue;
    for (Letter& letter : work.mailbox) {
      letter.traits = traits_of(kind, letter.message());
      letter.progress.give_up = {};
      EntityTable::note(work, letter);
    }
  }
}

void Activations::begin(EntityShard& shard, Cell& cell, core::Phase phase) {
  EntityState::begin(cell.life, phase);
  ++shard.active;
  if (shard.mode == EntityShard::Mode::arriving) return;
  ++shard.kind.totals.activations;
  note(shard, cell, RememberPort::Step::activated);
  if (context_.now >= trace_until_) return;
  context_.listener->on_entity_event(entity_event("entity.activated", shard, cell, ""));
  context_.listener->log(LogLevel::debug, "entity.activated", describe(shard, cell));
}

void Activations::end(EntityShard& shard, Cell& cell, std::optional<StopReason> reason) {
  if (cell.phase() == core::Phase::inactive) return;
  EntityState::end(cell.life, cell.work == nullptr ? nullptr : &cell.work->state);
  --shard.active;
  if (context_.config.test != nullptr) reloads_.forget(cell);
  if (cell.work == nullptr || !cell.work->state.dormant()) {
    shard.backend->forget(cell);
    shard.carried.forget(cell.id());
  }
  if (cell.usage != 0) shard.kind.usage.remove(std::exchange(cell.usage, 0));
  if (shard.mode == EntityShard::Mode::arriving) return;
  const bool stays = reason && *reason != StopReason::moved;
  const bool failed = reason == StopReason::failed;
  if (shard.watched != nullptr)
    shard.watched->on_event(shard, cell.id(), watched_end(shard, reason));
  note(shard, cell,
       stays && !failed ? RememberPort::Step::passivated : RememberPort::Step::interrupted);
  const bool rolled_back = failed && shard.kind.durable != nullptr && !cell.life.has_failed();
  if (stays && !rolled_back) {
    timers_.cancel_all(shard.key(), cell.id());
    ++(failed ? shard.kind.totals.restarts : shard.kind.totals.passivations);
    context_.count(failed ? Count::restarts : Count::passivations);
    if (reason == StopReason::idle) context_.count(Count::idle_passivations);
  }
  if (context_.now >= trace_until_) return;
  static constexpr std::array kReasons{"moved", "idle", "evicted", "requested", "failed"};
  const char* const why = reason ? kReasons.at(static_cast<std::size_t>(*reason)) : "lost";
  context_.listener->on_entity_event(entity_event("entity.deactivated", shard, cell, why));
  context_.listener->log(LogLevel::debug, "entity.deactivated",
                         describe(shard, cell) + " reason=" + why);
}

void Activations::drop_dormant(Work& work) {
  if (!work.state.drop_object()) return;
  --work.shard->dormant;
  work.shard->backend->forget(*work.cell);
  work.shard->carried.forget(work.cell->id());
  work.cell->entity.reset();
}

Work* Activations::use(EntityShard& shard, Cell& cell) {
  EntityKind& kind = shard.kind;
  if (cell.usage != 0) {
    if (cell.work != nullptr && std::exchange(cell.work->hints.use_counted, false)) return nullptr;
    kind.usage.use(cell.usage, context_.app_recent());
    return nullptr;
  }
  if (kind.is_singleton(cell.id())) return nullptr;
  if (cell.work != nullptr) cell.work->state.on_used();
  Work* evicted = nullptr;
  const std::uint32_t limit = kind.options().max_active;
  while (limit > 0 && kind.usage.size() >= limit) {
    if (evicted != nullptr) table_.schedule(*evicted);  // the limit was lowered
    evicted = &doom(kind.usage.victim(), StopReason::evicted);
  }
  cell.usage = kind.usage.add({&shard, &cell}, context_.app_recent());
  return evicted;
}

Work& Activations::doom(EntityKind::Used used, StopReason reason) {
  Cell& cell = *used.cell;
  used.shard->kind.usage.remove(std::exchange(cell.usage, 0));
  Work& work = table_.work(*used.shard, cell);
  work.state.request_stop(EntityState::Stop::when_idle, reason);
  return work;
}

void Activations::expire_idle() {
  // More than a pass can deactivate would only take memory.
  constexpr int kPerTick = 4096;
  const auto has_message = [](const std::shared_ptr<Turn>& turn) {
    return turn->letters.empty() || turn->letters.front()->progress.tick == 0;
  };
  for (EntityKind* const kind : idling_) {
    const Time before = context_.app_now() - kind->options().idle_timeout;
    for (int i = 0; i < kPerTick && kind->usage.idlest_since() <= before; ++i) {
      const Cell& cell = *kind->usage.idlest().cell;
      if (cell.work != nullptr && std::ranges::any_of(cell.work->turns, has_message)) {
        kind->usage.refresh(cell.usage, context_.app_recent());
      } else {
        table_.schedule(doom(kind->usage.idlest(), StopReason::idle));
      }
    }
  }
}

Time Activations::next_idle() const {
  Time next = kNever;
  for (const EntityKind* const kind : idling_) {
    if (kind->usage.size() == 0) continue;
    next = std::min(next, kind->usage.idlest_since() + kind->options().idle_timeout);
  }
  return next;
}

void Activations::request_stop(EntityShard& shard, Cell& cell, StopReason reason) {
  if (cell.phase() == core::Phase::inactive) return;
  Work& work = table_.work(shard, cell);
  work.state.request_stop(EntityState::Stop::before_next, reason);
  table_.schedule(work);
}

void Activations::apply(EntityShard& shard, Cell& cell, Effect effect) {
  if (effect.kind == Effect::Kind::passivate) {
    const bool rolls_back = effect.timer.name == "$rollback";  // which keeps the timers
    return request_stop(shard, cell, rolls_back ? StopReason::failed : StopReason::requested);
  }
  const bool busy = cell.work != nullptr && !cell.work->turns.empty();
  DurableTurn* const turn = busy ? cell.work->turns.front()->durable.get() : nullptr;
  if (turn != nullptr && !turn->read_only) return turn->timers.push_back(std::move(effect));
  change_timer(shard, cell, std::move(effect));
}

void Activations::change_timer(EntityShard& shard, Cell& cell, Effect effect) {
  const std::string& name = effect.timer.name;
  const bool sets = effect.kind == Effect::Kind::set_timer;
  if (sets && cell.phase() == core::Phase::starting &&
      timers_.serial_of(shard.key(), cell.id(), name) <= cell.work->hints.moved_timers) {
    return;
  }
  timers_.cancel(shard.key(), cell.id(), name);
  if (!sets) return;
  if (timers_.bytes() < kTimerBytesMax) {
    return timers_.set(shard.key(), cell.id(), std::move(effect.timer),
                       context_.app_time(context_.config.clock()));
  }
  context_.count(Count::timers_refused);
  context_.listener->log(LogLevel::error, "entity.timer_refused",
                         describe(shard, cell) + " timer=" + name +
                             " reason=this node's timers take 512 MiB; use fewer or add nodes");
}

void Activations::handler_failed(EntityShard& shard, Cell& cell, std::string_view method,
                                 std::string_view error) {
  context_.count(Count::handler_failures);
  failures_.add(shard.kind.info->name, method,
                {std::string(cell.id()), std::string(error), context_.now});
  context_.listener->log(
      LogLevel::warn, "entity.handler_failed",
      describe(shard, cell) + " method=" + std::string(method) + " error=" + std::string(error));
  const LifecycleOptions& options = shard.kind.options();
  const bool retried = cell.phase() == core::Phase::inactive && shard.kind.is_singleton(cell.id());
  if (options.on_failure != OnFailure::restart && !retried) return;
  EntityState& state = table_.work(shard, cell).state;
  if (context_.config.test == nullptr) {
    state.back_off(cell.life, options, context_.recent());
  } else {  // callers wait for it in real time, so the test's clock could not end it
    LifecycleOptions brief;
    brief.restart_backoff = brief.restart_backoff_max = milliseconds(1);
    state.back_off(cell.life, brief, context_.recent());
  }
  table_.sweep_by(state.restart_at());
  request_stop(shard, cell, StopReason::failed);
}

void Activations::log_slow(const EntityShard& shard, const Cell& cell, std::string_view method,
                           Duration took) {
  context_.count(Count::slow_handlers);
  context_.listener->log(LogLevel::warn, "entity.slow_handler",
                         describe(shard, cell) + " method=" + std::string(method) +
                             " ms=" + std::to_string(took / milliseconds(1)));
}

}  // namespace shardbus::runtime

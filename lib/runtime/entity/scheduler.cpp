#include "runtime/entity/scheduler.hpp"

#include <functional>

#include "base/raised.hpp"
#include "runtime/entity/call_request.hpp"
#include "runtime/entity/coalescing.hpp"
#include "runtime/entity/slow_drain.hpp"
#include "runtime/shared/user_code.hpp"

namespace shardbus::runtime {

namespace {

// Its attempts are counted, so no other message may share its batch.
bool runs_alone(const EntityShard& shard, const LetterTraits& traits) {
  return traits.outbox &&
         (traits.suspect || traits.event || !shard.kind.options().redelivery.empty());
}

bool needs_other_release(const EntityShard& shard, const Letter& letter) {
  const TypeReleases& releases = *shard.kind.info->releases;
  if (!releases.has_gaps()) return false;
  const release::Gaps* const gaps = releases.gaps_of(shard.backend->routed_release(shard));
  return gaps != nullptr && gaps->lack_in(letter.message().method, letter.message().payload);
}

// `$view` must not create an entity.
bool is_needless_reindex(const Work& work, const Letter& letter) {
  const EntityKind& kind = work.shard->kind;
  return kind.durable != nullptr && letter.message().method == kViewMethod &&
         (!kind.behaviour.view || !kind.durable->is_stored(work));
}

void skip_reindex(Turns& turns, Work& work, Letter& letter) {
  const EntityKind& kind = work.shard->kind;
  if (kind.behaviour.view)
    return turns.answer_control(*work.shard, work.mailbox.take(letter), false);
  turns.refuse(work.mailbox.take(letter), ReplyView::of(no_view_error(kind.info->name)));
}

[[gnu::cold, gnu::noinline]] void tell_watches(EntityShard& shard, const wire::Message& message) {
  const bool reads = traits_of(shard.kind, message).access == MethodAccess::read_only;
  shard.watched->on_event(shard, message.id,
                          reads ? WatchPort::Event::read : WatchPort::Event::wrote);
}

[[gnu::cold]] Status not_read_only(const EntityShard& shard, const Letter& letter) {
  return Status(Errc::invalid_argument, "the method " + std::string(letter.message().method) +
                                            " of " + shard.kind.info->name +
                                            " is not read-only, or does not exist; declare it "
                                            "read-only to watch it or to GET it")
      .with_cause(kCauseNotReadOnly);
}

// For an entity that changes workers. Other kinds of messages wait for its next one.
[[gnu::cold]] Letter* next_handler_for_ports(const Work& work, const KeptPorts& ports) {
  // Nothing may pass a message that the worker has skipped.
  if (work.mailbox.find([](const Letter& one) { return one.progress.admitted; }) != nullptr)
    return nullptr;
  Letter* const next = next_for_ports(work, ports, false);
  return next == nullptr || next->traits.event || next->message().method.starts_with('$') ? nullptr
                                                                                          : next;
}

// Timers do not keep an entity active, but they go on while its ports do.
[[gnu::cold]] bool timer_may_answer(const Work& work, const KeptPorts& ports) {
  return ports.any(work.shard->key(), work.cell->id()) &&
         ports.keep_active(work.shard->key(), work.cell->id(), {.undeclared = {}});
}

}  // namespace

[[gnu::noinline]] void Scheduler::call_timed(EntityShard& shard, Cell& cell, std::uint64_t sender,
                                             const wire::Message& message, Time queued) {
  const std::uint32_t weight = shard.kind.timings.take();
  const Time started = context_.exact_time();
  run_handler(shard, cell, sender, message);
  traffic_.time(shard, message, {weight, queued, started});
}

void Scheduler::run_handler(EntityShard& shard, Cell& cell, std::uint64_t sender,
                            const wire::Message& message) {
  if (cell.phase() != core::Phase::active) activations_.begin(shard, cell, core::Phase::active);
  if (shard.kind.passivates) use(shard, cell);
  if (shard.watched != nullptr) tell_watches(shard, message);
  HandlerEnvironment& environment = *shard.environment;
  environment.context.serve(cell.id(), sender);
  environment.message = &message;
  environment.drawn_id.clear();
  const Time pulse = context_.pulse();
  const HandlerScope scope(environment);
  const ReplyAddress caller{message.correlation.node.value, message.correlation.slot};
  Delivery delivery{message.method,
                    message.payload,
                    {environment.via, shard.gate.get(), caller},
                    &environment.context};
  const std::string failure = failure_of([&] {
    if (cell.entity == nullptr) [[unlikely]] {
      cell.entity = create_entity(shard.kind.local->definition, environment.context);
    }
    try {
      cell.entity->handle(delivery);
    } catch (const ResultError& error) {
      if (error.status().code() != Errc::rejected) throw;
      (void)delivery.port.answer(ReplyView::of(error.status()));
    }
  });
  if (failure.empty()) [[likely]] {
    EntityState::on_success(cell.life);
    if (environment.result.effects.empty() && context_.pulse() == pulse) [[likely]]
      return;
  } else if (delivery.port.valid()) {
    (void)delivery.port.fail(Errc::handler_failed, failure);
  }
  after_call(shard, cell, message.method, failure, std::max(pulse, context_.now));
}

[[gnu::noinline]] void Scheduler::after_call(EntityShard& shard, Cell& cell,
                                             std::string_view method, const std::string& failure,
                                             Time began) {
  const Duration limit = shard.kind.options().slow_handler;
  const Duration took = context_.recent() - began;
  if (took >= limit && limit.count() > 0) activations_.log_slow(shard, cell, method, took);
  if (cell.usage != 0) shard.kind.usage.refresh(cell.usage, context_.app_recent());
  for (Effect& effect : std::exchange(shard.environment->result.effects, {})) {
    if (cell.entity != nullptr) activations_.apply(shard, cell, std::move(effect));
  }
  if (cell.entity == nullptr) {
    activations_.end(shard, cell, std::nullopt);
    table_.schedule(table_.work(shard, cell));  // to be removed
  }
  if (!failure.empty()) activations_.handler_failed(shard, cell, method, failure);
}

// Evicts at once where it can, or a flood of new ids would outrun the passivation.
[[gnu::noinline]] void Scheduler::use(EntityShard& shard, Cell& cell) {
  Work* const evicted = activations_.use(shard, cell);
  if (evicted == nullptr) return;
  evicted->mailbox.empty() && evicted->turns.empty() ? advance(*evicted)
                                                     : table_.schedule(*evicted);
}

void Scheduler::run(std::size_t& budget) {
  const Raised queue_only(context_.in_user_code);
  // Ready entities come first, as they may have a better claim than those that wait already.
  std::size_t grants = std::max<std::size_t>(budget, 1);
  for (; !table_.ready().empty() && budget > 0; --budget) {
    EntityShard& shard = table_.ready().pop();
    if (!shard.ready.empty()) step(shard);
    shard.scheduled = false;
    if (!shard.ready.empty()) table_.schedule(shard);
    if (context_.slice_over()) budget = 1;
  }
  for (; dispatcher_.has_news() && grants > 0; --grants) {
    if (Work* const work = dispatcher_.next()) advance(*work);
    dispatcher_.end_grant();
    if (budget > 0) --budget;
    if (context_.slice_over()) budget = 0;
    if (context_.slice_over() || (budget > 0 && !table_.ready().empty())) break;
  }
  // Inline handlers have more to do than fits into a pass, so their order matters.
  if (budget == 0 && context_.slice_over() && !table_.pooled() && !table_.ready().empty())
    dispatcher_.congest(table_.own_host());
}

void Scheduler::step(EntityShard& shard) {
  Work& work = shard.ready.pop();
  work.ready = false;
  Cell& cell = *work.cell;
  const Letter* const first = work.mailbox.front();
  if (work.involved || first == nullptr || !may_call(shard, cell) ||
      first->expired(context_.recent())) {
    return advance(work);
  }
  std::unique_ptr<Letter> letter = work.mailbox.pop();
  work.mailbox.empty() ? table_.release(work) : table_.schedule(work);
  call(shard, cell, letter->kept.sender(), letter->message(), letter->queued);
  table_.recycle(std::move(letter));
}

[[gnu::noinline]] void Scheduler::advance(Work& work) {
  while (advance_once(work)) {
  }
}

// True: the entity's next message may be able to join the run.
bool Scheduler::advance_once(Work& work) {
  EntityShard& shard = *work.shard;
  const EntityState& state = work.state;
  if (state.host() == EntityState::Host::executing) return false;
  if (shard.sealed) {
    load(work);
    return false;
  }
  if (!work.wakes.empty()) {
    if (!shard.draining() && !can_start(work, nullptr)) return false;  // its reply would be fenced
    const Work::Wake wake = std::move(work.wakes.front());
    work.wakes.pop_front();
    shard.backend->resume(wake.turn, wake.task);
    return false;
  }
  work.hints.waits = Work::Hints::Waits::no;
  Letter* const letter = pick(work);
  if (letter != nullptr && !can_start(work, letter)) return false;
  if (letter != nullptr && ends_unhandled(work, *letter)) {
    table_.schedule(work);
    return false;
  }
  const auto is_message = [](const Letter& queued) { return queued.progress.tick == 0; };
  const bool idle = state.stop() == EntityState::Stop::when_idle &&
                    work.mailbox.find(is_message) == nullptr &&
                    (letter == nullptr || !timer_may_answer(work, calls_.kept_ports()));
  const bool is_control = letter != nullptr && letter->traits.kind != LetterTraits::Kind::message;
  const bool separate = shard.kind.behaviour.hooks || shard.kind.durable != nullptr ||
                        (shard.kind.overlaps && !shard.untracked);
  const EntityState::Facts facts{letter != nullptr, idle, shard.draining(),
                                 !is_control && (state.arrived() || separate)};
  switch (state.next(work.cell->life, facts, context_.now)) {
    case core::Step::wait:
      table_.tidy(work);
      break;
    case core::Step::activate:
      activate(work, letter);
      break;
    case core::Step::invoke:
      if (activations_.reloads().is_due(work, letter)) {
        reload(work);
      } else if (is_control) {
        control(work, *letter);
      } else {
        return invoke(work, *letter);
      }
      break;
    case core::Step::deactivate:
      if (shard.kind.methods.keep_ports && stays_for_ports(work)) break;
      start(work, Turn::Kind::deactivate, {}, state.stop_reason(shard.draining()));
  }
  return false;
}

// An entity that is about to move runs only what its last replies may need.
[[gnu::cold]] bool Scheduler::stays_for_ports(Work& work) {
  constexpr Duration kReviewAfter = milliseconds(50);
  EntityShard& shard = *work.shard;
  const KeptPorts& ports = calls_.kept_ports();
  const bool moves = work.state.stop_reason(shard.draining()) == StopReason::moved;
  if ((!moves && work.state.stop() != EntityState::Stop::when_idle) ||
      (shard.local() && shard.gate->is_closed()) || !ports.any(shard.key(), work.cell->id()))
    return false;
  PortLimits limits = shard.backend->port_limits(*work.cell);
  if (!moves) limits.undeclared = {};  // only a declaration overrides the limits of passivation
  if (!ports.keep_active(shard.key(), work.cell->id(), limits)) return false;
  if (shard.draining()) shard.progress.handler_seen = context_.now;  // the hooks keep their time
  work.hints.answers_ports = true;
  table_.sweep_by(context_.now + kReviewAfter);
  Letter* needed = work.mailbox.find(std::mem_fn(&Letter::is_save_request));
  // A drain admits such messages itself.
  if (needed == nullptr && !shard.draining()) needed = next_handler_for_ports(work, ports);
  // One that the host has skipped is left to the deactivation.
  if (needed == nullptr || needed->progress.admitted) return true;
  needed->progress.admitted = true;
  // Without its host or its store, `can_start` would have a draining shard try again at once.
  const bool is_ready = shard.backend->check(shard) == Pause::none &&
                        shard.kind.durable != nullptr &&
                        shard.kind.durable->check(shard) == Pause::none &&
                        (!shard.strict || context_.strict_right->holds());
  if (is_ready && is_prepared(work, needed) && shard.backend->route(work, needed) == Pause::none)
    invoke(work, *needed);
  const auto is_that = [needed](const Letter& one) { return &one == needed; };
  if (Letter* const unsent = work.mailbox.find(is_that)) unsent->progress.admitted = false;
  return true;
}

// True: the message needed no handler, and has left the mailbox.
bool Scheduler::ends_unhandled(Work& work, Letter& letter) {
  if (is_needless_reindex(work, letter)) [[unlikely]] {
    skip_reindex(turns_, work, letter);
    return true;
  }
  if (letter.message().method == InterruptedTells::kMethod && letter.is_durable_tell()) {
    // An operation that is on record was committed after all.
    if (!is_repeat(work, letter)) work.shard->kind.durable->store_dead_letter(work, letter.copy());
    table_.recycle(work.mailbox.take(letter));
    return true;
  }
  if (letter.traits.event && work.turns.empty() &&
      work.shard->kind.durable->settles(work, letter)) {
    table_.recycle(work.mailbox.take(letter));
    return true;
  }
  if (work.meter != nullptr) [[unlikely]] {
    if (const auto refusal = shedder_.judge_head(work, letter, {})) {
      turns_.refuse(work.mailbox.take(letter), refusal->view());
      return true;
    }
  }
  if (work.cell->phase() != core::Phase::inactive || !is_moot(work, letter)) return false;
  Letters none;
  take(work, letter, none);
  return true;
}

void Scheduler::activate(Work& work, Letter* cause) {
  if (cause == nullptr) {
    if (!work.shard->kind.owes_hooks && can_start(work, nullptr))
      start(work, Turn::Kind::activate, {});
    return;
  }
  Host& host = work.shard->backend->host(*cause);
  if (!dispatcher_.admit(work, *cause, host, Turn::Kind::activate)) return;
  const std::shared_ptr<Turn> turn = turns_.open(work, Turn::Kind::activate, {});
  dispatcher_.on_opened(work, *turn, *cause, host);
  launch(work, turn);
}

// Proves that an arriving state loads, while its old owner can still keep it.
void Scheduler::load(Work& work) {
  EntityShard& shard = *work.shard;
  if (shard.mode != EntityShard::Mode::arriving || !shard.backend->keeps_objects(shard)) return;
  if (work.state.object() != EntityState::Object::to_load || !work.turns.empty()) return;
  // Its first activation will find, or wait for, a host of the release that has saved it.
  if (!lacks_in_saved(work.state.saved(), *shard.kind.info->releases).empty())
    return work.state.on_loaded(false);
  const std::shared_ptr<Turn> turn = turns_.open(work, Turn::Kind::activate, {});
  turn->keeps = true;
  shard.backend->start(turn);
}

[[gnu::cold]] void Scheduler::reload(Work& work) {
  Backend& backend = *work.shard->backend;
  backend.forget(*work.cell);
  work.cell->entity.reset();
  backend.start(turns_.open(work, Turn::Kind::activate, {}));
}

// The message that the entity's turns in progress allow to start, if any.
Letter* Scheduler::pick(Work& work) {
  const EntityState& state = work.state;
  const bool draining = work.shard->draining();
  if (draining && !work.hints.may_have_admitted) return nullptr;
  // After a forced stop, as of a shard that awaits its merge, every turn would be skipped.
  if (draining && work.shard->local() && work.shard->gate->is_closed()) return nullptr;
  const auto eligible = [&](const Letter& letter) { return !draining || letter.progress.admitted; };
  Letter* first = draining ? work.mailbox.find(eligible) : replies_.first_free(work);
  if (first == nullptr) return nullptr;
  if (first->traits.coalesce && !draining && first == work.mailbox.front())
    first = first_unshared(work);
  if (first != nullptr && !state.must_stop() && (work.turns.empty() || may_follow(work, *first)))
    return first;
  if (work.turns.empty() || !work.hints.may_have_reentrant ||
      state.host() == EntityState::Host::interrupted)
    return nullptr;
  Letter* const overtaking = work.mailbox.find([&](const Letter& letter) {
    // An entity that is about to stop only takes calls that its own handlers may be waiting for.
    return eligible(letter) && letter.traits.access == MethodAccess::reentrant &&
           (!state.must_stop() || letter.traits.chained);
  });
  if (overtaking == nullptr && !draining && !state.must_stop())
    work.hints.may_have_reentrant = false;
  return overtaking;
}

bool Scheduler::may_follow(Work& work, Letter& letter) {
  const EntityShard& shard = *work.shard;
  const LetterTraits& traits = letter.traits;
  if (traits.kind == LetterTraits::Kind::passivate) return false;
  if (traits.event && !shard.kind.durable->continues_run(work, letter)) return false;
  if (work.overlaps(traits.access)) return true;
  if (context_.config.test != nullptr && shard.kind.durable != nullptr) return false;  // Reloads
  // A message stays here if what happens to it depends on the turns before it.
  if (traits.kind != LetterTraits::Kind::message || traits.batch > 0 || traits.chained ||
      traits.reminder || traits.coalesce || traits.suspect || shard.kind.reentrant)
    return false;
  const bool is_run =
      !work.turns.front()->concurrent && work.turns.size() == work.hints.followers + 1;
  if (!is_run || !shard.backend->may_follow(work, letter)) return false;
  return letter.progress.tick == 0 && (shard.kind.durable != nullptr || !is_repeat(work, letter));
}

// If not, it arranges for the entity to be advanced again.
bool Scheduler::can_start(Work& work, Letter* letter) {
  EntityShard& shard = *work.shard;
  const bool unleased = shard.strict && !context_.strict_right->holds();
  Pause why = unleased ? Pause::no_lease : shard.backend->check(shard);
  if (why == Pause::none && shard.kind.durable != nullptr) why = shard.kind.durable->check(shard);
  if (why == Pause::none) {
    if (!is_prepared(work, letter)) return false;
    why = shard.backend->route(work, letter);
  }
  if (why == Pause::none || why == Pause::entity) return why == Pause::none;
  if (shard.draining()) {
    work.hints.may_have_admitted = false;  // until the next probe; a drain must not pause
  } else {
    table_.pause(shard, why);
  }
  table_.schedule(work);
  return false;
}

// Whether the stores have done their part. If not, they schedule the entity.
bool Scheduler::is_prepared(Work& work, const Letter* letter) {
  const EntityKind& kind = work.shard->kind;
  if (kind.durable != nullptr && !kind.durable->prepare(work, letter)) return false;
  if (kind.remember == nullptr || work.cell->phase() != core::Phase::inactive) return true;
  const bool stays_inactive =
      letter != nullptr && (letter->traits.kind == LetterTraits::Kind::passivate ||
                            (letter->traits.event && letter->message().method.starts_with('$')) ||
                            is_moot(work, *letter) || is_needless_reindex(work, *letter));
  return stays_inactive || kind.remember->may_activate(work);
}

// False: it must not run, and has been answered or will be.
bool Scheduler::begin(Work& work, Letter& letter) {
  const Calls::Request request = request_of(work, letter);
  const bool asks_worker = !work.shard->local() && request.caller.address.valid() &&
                           letter.traits.kind == LetterTraits::Kind::message;
  core::ReplyBudget* budget = nullptr;
  std::size_t bytes = 0;
  if (letter.client() != 0 && request.caller.address.valid() &&
      letter.traits.kind == LetterTraits::Kind::message &&
      (letter.traits.special || !work.shard->direct)) {
    budget = &letter.method().replies;
    bytes = budget->known() ? budget->expected() : work.shard->backend->assumed_reply_bytes();
  }
  if (request.history == nullptr && !request.durable && !asks_worker && !letter.traits.coalesce &&
      budget == nullptr)
    return true;
  letter.call = calls_.begin(request);
  if (letter.call == nullptr) return false;
  letter.progress.operation_slot = letter.call->slot;
  letter.call->budget = budget;
  letter.call->keeps_port = request.durable && letter.may_keep_port();
  if (request.durable && !letter.traits.outbox && letter.is_from_entity())
    letter.call->port.nested_since = letter.queued;
  if (letter.call->is_tell && letter.is_durable_tell())
    letter.call->tell = std::make_unique<store::OutboxMessage>(letter.copy());
  if (bytes > 0)
    letter.call->reserved =
        std::make_unique<core::ReplyBudget::Reservation>(*budget, letter.client(), bytes);
  return true;
}

// Whether `take` would end it, so that it is no reason to activate the entity.
bool Scheduler::is_moot(Work& work, const Letter& letter) {
  const std::uint64_t tick = letter.progress.tick;
  return letter.expired(context_.recent()) || letter.traits.not_a_read ||
         (tick != 0 && !activations_.timers().is_fired(tick)) || is_repeat(work, letter);
}

// False: the message ended without needing the entity.
bool Scheduler::take(Work& work, Letter& letter, Letters& into) {
  std::unique_ptr<Letter> taken = work.mailbox.take(letter);
  if (letter.expired(context_.recent())) {
    turns_.drop_expired(std::move(taken));
    return false;
  }
  if (letter.traits.not_a_read) [[unlikely]] {
    turns_.refuse(std::move(taken), ReplyView::of(not_read_only(*work.shard, letter)));
    return false;
  }
  const std::uint64_t tick = letter.progress.tick;
  if ((tick != 0 && !activations_.timers().is_fired(tick)) || !begin(work, letter)) {
    table_.recycle(std::move(taken));
    return false;
  }
  if (tick != 0) activations_.timers().dispatch(tick, context_.app_recent());
  into.push(std::move(taken));
  return true;
}

[[gnu::cold]] void Scheduler::purge(Work& work, std::unique_ptr<Letter> letter) {
  EntityShard& shard = *work.shard;
  const ReplyAddress caller = letter->reply_address(context_.self());
  // Timers and stored messages have passed no check of the right `admin`.
  if (!caller.valid() || letter->traits.outbox)
    return turns_.refuse(std::move(letter), Errc::no_such_method, kPurgeMethod);
  if (shard.kind.durable == nullptr) {
    return turns_.refuse(std::move(letter), Errc::invalid_argument,
                         "the type " + shard.kind.info->name +
                             " is not durable; passivate the entity to drop its state");
  }
  if (const Status begun = shard.kind.durable->purge(work, caller); !begun)
    return turns_.refuse(std::move(letter), ReplyView::of(begun));
  table_.recycle(std::move(letter));
  if (shard.watched != nullptr)
    shard.watched->on_event(shard, work.cell->id(), WatchPort::Event::wrote);
  if (work.cell->phase() == core::Phase::active)
    return activations_.request_stop(shard, *work.cell, StopReason::requested);
  activations_.timers().cancel_all(shard.key(), work.cell->id());
  Activations::note(shard, *work.cell, RememberPort::Step::passivated);
}

void Scheduler::control(Work& work, Letter& letter) {
  EntityShard& shard = *work.shard;
  table_.schedule(work);
  Letters letters;
  if (!take(work, letter, letters)) return;
  if (shard.untracked) {
    return turns_.refuse(letters.pop(), Errc::config_mismatch,
                         "the entity's worker lacks the lifecycle feature; upgrade the worker");
  }
  if (letter.message().method == kPurgeMethod) return purge(work, letters.pop());
  const bool active = work.cell->phase() == core::Phase::active;
  if (letter.traits.kind == LetterTraits::Kind::passivate) {
    if (active)
      return start(work, Turn::Kind::deactivate, std::move(letters), StopReason::requested);
    activations_.timers().cancel_all(shard.key(), work.cell->id());
    Activations::note(shard, *work.cell, RememberPort::Step::passivated);
    const bool had_state = work.state.drop_saved() || work.state.dormant();
    Activations::drop_dormant(work);
    return turns_.answer_control(shard, letters.pop(), had_state);
  }
  if (!active) return start(work, Turn::Kind::activate, std::move(letters));
  if (shard.kind.passivates) use(shard, *work.cell);
  if (shard.kind.durable != nullptr) shard.kind.durable->on_activate_request(work, letter);
  turns_.answer_control(shard, letters.pop(), false);
}

bool Scheduler::invoke(Work& work, Letter& letter) {
  EntityShard& shard = *work.shard;
  Host& host = shard.backend->host(letter);
  const bool follows = !work.turns.empty() && !work.overlaps(letter.traits.access);
  if (!follows && !dispatcher_.admit(work, letter, host, Turn::Kind::invoke)) return false;
  if (letter.traits.coalesce && !shard.draining() &&
      work.hints.waits != Work::Hints::Waits::for_reader) {
    invoke_shared(work, letter, host);
    return false;
  }
  const bool batches = letter.traits.batch > 1 && &letter == work.mailbox.front() &&
                       !shard.draining() && !shard.untracked;
  Letters letters;
  if (!take(work, letter, letters)) {
    table_.schedule(work);
    return false;
  }
  std::size_t bytes = letter.bytes;
  const auto is_isolated = [&] {
    return shard.kind.durable != nullptr && shard.kind.durable->is_isolated(work);
  };
  while (batches && letters.size() < letter.traits.batch && !work.mailbox.empty()) {
    Letter& next = *work.mailbox.front();
    bytes += next.bytes + kLetterOverhead;
    if (next.message().method != letter.message().method) break;
    if (runs_alone(shard, letter.traits) || runs_alone(shard, next.traits)) break;
    // The first check concerns the messages so far, and the second one `next`.
    if (is_isolated() || !is_prepared(work, &next) || is_isolated()) break;
    if (is_repeat(work, next) || replies_.holds(next)) break;
    if (!shard.backend->may_batch(shard, bytes) || needs_other_release(shard, next)) break;
    take(work, next, letters);
  }
  if (!letter.traits.special && letter.progress.tick == 0 && may_call(shard, *work.cell)) {
    table_.schedule(work);
    call(shard, *work.cell, letter.kept.sender(), letter.message(), letter.queued);
    if (shard.kind.congested) shedder_.on_served(work, letter, true);
    table_.recycle(letters.pop());
    return false;
  }
  const bool more = !work.mailbox.empty() && !shard.local();
  const bool runs = more && host.slots.bounded();
  if (more && !runs) table_.schedule(work);
  const std::shared_ptr<Turn> turn = turns_.open(work, Turn::Kind::invoke, std::move(letters));
  dispatcher_.on_opened(work, *turn, letter, host);
  launch(work, turn);
  return runs;
}

void Scheduler::invoke_shared(Work& work, Letter& letter, Host& host) {
  table_.schedule(work);
  Letters letters;
  if (!take(work, most_patient_read(work, letter), letters)) return;
  const std::shared_ptr<Turn> turn = turns_.open(work, Turn::Kind::invoke, std::move(letters));
  turn->sharers = share_read(work, *turn->letters.front(), context_.recent());
  dispatcher_.on_opened(work, *turn, *turn->letters.front(), host);
  launch(work, turn);
}

void Scheduler::start(Work& work, Turn::Kind kind, Letters letters, StopReason reason) {
  EntityShard& shard = *work.shard;
  const std::shared_ptr<Turn> turn = turns_.open(work, kind, std::move(letters));
  turn->reason = reason;
  if (kind == Turn::Kind::deactivate && reason == StopReason::moved && !turn->durable) {
    const bool may_stay = !shard.draining() || shard.mode == EntityShard::Mode::moving;
    turn->keeps = may_stay && shard.backend->keeps_objects(shard);
  }
  launch(work, turn);
}

void Scheduler::launch(Work& work, const std::shared_ptr<Turn>& turn) {
  EntityShard& shard = *work.shard;
  const Turn::Kind kind = turn->kind;
  if (shard.kind.passivates && kind != Turn::Kind::deactivate && !shard.untracked) {
    const bool tick = kind == Turn::Kind::invoke && turn->letters.front()->progress.tick != 0;
    if (turn->activates || !tick) use(shard, *work.cell);
  }
  shard.backend->start(turn);
}

}  // namespace shardbus::runtime

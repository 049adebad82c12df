#include "runtime/entity/turns.hpp"

#include "base/raised.hpp"
#include "wire/error_codec.hpp"

namespace shardbus::runtime {
namespace {

WatchPort::Event watched_event(const Turn& turn, const TurnResult& result) {
  using Event = WatchPort::Event;
  if (turn.kind == Turn::Kind::deactivate)
    return result.changes.alters_entity() ? Event::wrote_while_stopping : Event::stopped;
  const bool writes = turn.kind == Turn::Kind::invoke &&
                      (turn.access != MethodAccess::read_only || result.changes.alters_entity());
  return writes ? Event::wrote : Event::read;
}

}  // namespace

std::shared_ptr<Turn> Turns::open(Work& work, Turn::Kind kind, Letters letters) {
  EntityShard& shard = *work.shard;
  std::shared_ptr<Turn> turn = shard.backend->make_turn(shard);
  turn->kind = kind;
  turn->number = ++numbers_;
  turn->shard = &shard;
  turn->cell = work.cell;
  turn->since = context_.recent();
  turn->letters = std::move(letters);
  if (kind == Turn::Kind::invoke) {
    turn->access = turn->letters.front()->traits.access;
    start_clock(*turn);
  }
  if (kind == Turn::Kind::activate) {
    turn->resumes = work.state.dormant();
    if (work.state.object() != EntityState::Object::loaded) turn->state = work.state.saved();
    work.hints.moved_timers = parts_.activations.timers().last_serial();
  }
  if (kind == Turn::Kind::deactivate) work.state.on_stopping(work.cell->life);
  if (!work.turns.empty()) {
    turn->concurrent = work.overlaps(turn->access);
    turn->follows = turn->followed = !turn->concurrent;
    if (turn->follows) ++work.hints.followers;
  }
  turn->activates = work.cell->phase() == core::Phase::inactive && !shard.untracked;
  if (turn->activates) {
    const bool separate = kind == Turn::Kind::activate;
    parts_.activations.begin(shard, *work.cell,
                             separate ? core::Phase::starting : core::Phase::active);
  } else if (kind == Turn::Kind::activate && work.cell->phase() == core::Phase::active) {
    turn->activates = turn->reloads = true;
  }
  work.involved = true;
  work.state.on_turn_opened(turn->access);
  work.turns.push_back(turn);
  ++shard.turns;
  if (shard.kind.durable != nullptr) shard.kind.durable->open(*turn);
  return turn;
}

void Turns::start_clock(Turn& turn) {
  EntityShard& shard = *turn.shard;
  if (shard.untracked) return;  // its worker does not say when a handler ends
  if (shard.kind.timings.due()) turn.weight = shard.kind.timings.take();
  const auto traced = [](const Letter& letter) { return letter.traits.traced; };
  if (turn.weight > 0 || turn.letters.find(traced) != nullptr) turn.began = context_.exact_time();
}

void Turns::close(Work& work, Turn& turn) {
  turn.closed = true;
  --work.shard->turns;
  for (const Letter& letter : turn.letters) {  // a port that is kept may be answered at any time
    if (letter.call && letter.call->reserved && letter.call->slot != 0 &&
        (!turn.durable || !work.shard->local()))
      letter.call->reserved.reset();
  }
  work.state.on_turn_closed(turn.access);
  const auto next =
      work.turns.erase(std::ranges::find(work.turns, &turn, &std::shared_ptr<Turn>::get));
  const bool inherits = next == work.turns.begin() && !work.turns.empty() && (*next)->follows;
  if (turn.follows || inherits) --work.hints.followers;
  parts_.dispatcher.on_closed(work, turn, inherits ? next->get() : nullptr);
  if (!inherits) return;
  (*next)->follows = false;
  (*next)->since = context_.recent();
  if (!work.shard->local() && (*next)->began != kNever) (*next)->began = context_.exact_time();
}

void Turns::submit(Turn& turn, TurnResult& result) {
  if (turn.durable && !result.outcome) return;  // it may still be rolled back
  const Raised queue_only(context_.in_user_code);
  Work& work = *turn.cell->work;
  for (Effect& effect : result.effects) {
    if (!turn.durable || result.outcome == TurnOutcome::done ||
        effect.kind == Effect::Kind::passivate)
      parts_.activations.apply(*turn.shard, *turn.cell, std::move(effect));
  }
  result.effects.clear();
  if (!result.outcome) return;
  close(work, turn);
  if (context_.config.test != nullptr) note_for_test(turn, result);
  if (turn.shard->watched != nullptr && has_run(*result.outcome))
    turn.shard->watched->on_event(*turn.shard, turn.cell->id(), watched_event(turn, result));
  // A turn that never started has left the object as it was, so the next one can save for these.
  std::vector<Changes::Reply> unsaved;
  if (turn.durable && has_run(*result.outcome)) {
    parts_.table.durable()->commit(turn, result);
  } else if (turn.durable && !turn.durable->stale && result.outcome != TurnOutcome::inactive) {
    unsaved.swap(turn.durable->late_replies);
  }
  if (turn.keeps && turn.kind == Turn::Kind::activate) {
    loaded(work, *result.outcome, result.error);
  } else if (has_run(*result.outcome)) {
    ran(work, turn, result);
  } else {
    did_not_run(work, turn, *result.outcome, result.error);
    for (Changes::Reply& late : unsaved)
      parts_.table.durable()->save_before(
          *work.shard, {std::string(work.cell->id()), turn.durable->activation}, std::move(late));
  }
  const EntityState& state = work.state;
  const bool draining = work.shard->draining();
  const bool more = !work.mailbox.empty() || !work.wakes.empty() ||
                    state.stop() != EntityState::Stop::none ||
                    (draining ? work.cell->phase() == core::Phase::active : state.arrived());
  more ? parts_.table.schedule(work) : parts_.table.tidy(work);
}

[[gnu::cold, gnu::noinline]] void Turns::note_for_test(Turn& turn, TurnResult& result) {
  TestMode& test = *context_.config.test;
  test.workers_may_hold_tells |= !turn.durable && !turn.shard->local();
  if (turn.kind == Turn::Kind::invoke)
    test.last_handler = describe(*turn.shard, *turn.cell) + " method=" + std::string(turn.method());
  if (test.recover && turn.durable && has_run(*result.outcome))
    parts_.activations.reloads().on_ran(turn, result.changes);
}

void Turns::ran(Work& work, Turn& turn, TurnResult& result) {
  const bool failed = result.outcome == TurnOutcome::failed;
  const std::string_view error = result.error;
  EntityShard& shard = *work.shard;
  Cell& cell = *work.cell;
  const Duration limit = shard.kind.options().slow_handler;
  const Duration took = context_.recent() - turn.since;
  if (took >= limit && limit.count() > 0 && !turn.logged_slow) {
    parts_.activations.log_slow(shard, cell, turn.method(), took);
  }
  if (turn.kind == Turn::Kind::invoke) {
    if (cell.usage != 0 && turn.letters.front()->progress.tick == 0) {
      shard.kind.usage.refresh(cell.usage, context_.app_recent());
    }
    if (failed) parts_.activations.handler_failed(shard, cell, turn.method(), error);
    // A refusal stops the entity too, but must not undo the failure of a turn that overlapped it.
    const bool is_harmless =
        result.outcome == TurnOutcome::refused && work.state.restart_at() <= turn.since;
    if (!failed && (!work.state.must_stop() || is_harmless)) EntityState::on_success(cell.life);
    measure(work, turn);
    end_sharers(turn);
    const std::string_view failure = error.empty() ? "the handler failed" : error;
    while (!turn.letters.empty()) {
      std::unique_ptr<Letter> letter = turn.letters.pop();
      finish_tick(*letter);
      if (!shard.untracked) parts_.tracer.end(*letter, turn.began, failed ? failure : "");
      if (letter->traits.outbox && letter->call) end_outbox_call(shard, letter->call);
      parts_.table.recycle(std::move(letter));
    }
    return;
  }
  if (turn.kind == Turn::Kind::activate) {
    if (work.state.dormant()) --shard.dormant;
    work.state.on_activated(cell.life);
    work.hints.use_counted = turn.letters.empty() && !turn.reloads;
    // Otherwise the message that it was activated for would activate it again, without end.
    if (work.state.must_stop() && work.state.stop_reason(false) != StopReason::moved &&
        !work.mailbox.empty() && turn.letters.empty()) {
      refuse(work.mailbox.pop(), Errc::handler_failed, "the entity passivated while it started");
    }
  } else {
    deactivated(work, turn, result);
  }
  if (!turn.letters.empty()) answer_control(shard, turn.letters.pop(), true);
}

// An answer from a thread of this process arrives before the end of its turn. For a worker's
// answer, see AnswerFences.
void Turns::end_outbox_call(const EntityShard& shard, const CallPtr& call) {
  if (call->slot == 0) return;
  call->stage = Call::Stage::acknowledging;
  call->untracked = shard.untracked;
  if (shard.local())
    parts_.outputs.after_replies([&calls = parts_.calls, call](bool) { calls.acknowledge(call); });
}

void Turns::measure(Work& work, Turn& turn) {
  const Letter& first = *turn.letters.front();
  if (work.hints.run_limit < Work::kRunMax) ++work.hints.run_limit;
  if (turn.weight > 0) {
    parts_.traffic.time(*work.shard, first.message(),
                        {turn.weight, first.queued, turn.began, turn.claim.host != nullptr});
  }
  if (!work.shard->kind.congested) return;
  for (const Letter& letter : turn.letters)
    parts_.shedder.on_served(work, letter, &letter == &first && !turn.followed);
  for (const Letter& letter : turn.sharers) parts_.shedder.on_served(work, letter, false);
}

void Turns::end_sharers(Turn& turn) {
  while (!turn.sharers.empty()) {
    context_.count(Count::coalesced);
    parts_.tracer.end(*turn.sharers.front(), turn.since, {});
    parts_.table.recycle(turn.sharers.pop());
  }
}

void Turns::deactivated(Work& work, Turn& turn, TurnResult& result) {
  const bool failed = result.outcome == TurnOutcome::failed;
  const std::string& error = result.error;
  EntityShard& shard = *work.shard;
  Cell& cell = *work.cell;
  if (turn.keeps && (failed || result.saved)) {
    work.state.on_kept();
    ++shard.dormant;
  }
  if (result.saved) result.saved = shard.carried.restored(cell.id(), std::move(result.saved));
  parts_.activations.end(shard, cell, turn.reason);
  if (turn.reason == StopReason::moved) {
    work.state.set_saved(std::move(result.saved));
    // This turn has saved it, so these would only activate it again.
    Letters saves = work.mailbox.take_if(std::mem_fn(&Letter::is_save_request));
    while (!saves.empty()) parts_.table.recycle(saves.pop());
  }
  work.state.set_has_timers(parts_.activations.timers().has_any(shard.key(), cell.id()));
  if (shard.active < shard.progress.fewest_active) {
    shard.progress.fewest_active = shard.active;
    shard.progress.advanced = context_.recent();
  }
  if (failed && turn.durable) {
    context_.count(Count::handler_failures);
    context_.listener->log(
        LogLevel::warn, "entity.handler_failed",
        describe(shard, cell) + " method=(deactivation) error=" + std::string(error));
  } else if (failed && turn.keeps) {
    work.state.on_fault(error);
    shard.faulted = true;
  } else if (failed && turn.reason == StopReason::moved) {
    parts_.faults.lose_unsaved(shard, cell, error);
  }
}

// After any other outcome, the state is loaded by the first activation.
void Turns::loaded(Work& work, TurnOutcome outcome, std::string_view error) {
  work.state.on_loaded(outcome == TurnOutcome::done);
  if (work.state.dormant()) ++work.shard->dormant;
  if (outcome == TurnOutcome::inactive) work.state.on_fault(error);
  parts_.activations.end(*work.shard, *work.cell, std::nullopt);
  work.shard->progress.advanced = context_.recent();
}

void Turns::did_not_run(Work& work, Turn& turn, TurnOutcome outcome, std::string_view error) {
  EntityShard& shard = *work.shard;
  const bool inactive = outcome == TurnOutcome::inactive;
  if (turn.durable) parts_.outputs.fail_unsaved(turn.durable->late_replies);
  // After a rollback the rest of a run is sent again, so frequent ones need short runs.
  if (turn.followed && outcome == TurnOutcome::skipped) work.hints.run_limit = 1;
  const bool recalled = turn.claim.recalled && !work.state.must_stop();
  if (turn.durable && (outcome == TurnOutcome::expired || recalled)) {
    // A worker sent these for its next turn.
    for (Effect& change : turn.durable->timers)
      parts_.activations.apply(shard, *work.cell, std::move(change));
  }
  if (turn.kind == Turn::Kind::deactivate) {
    EntityState::on_stop_skipped(work.cell->life);
  } else if (work.turns.empty() && (inactive || turn.activates)) {
    // Without a saved state, the object is all there is.
    if (inactive && work.state.saved()) Activations::drop_dormant(work);
    if (inactive) Activations::note(shard, *work.cell, RememberPort::Step::failed_to_start);
    parts_.activations.end(shard, *work.cell, std::nullopt);
  }
  if (!turn.sharers.empty()) turn.letters.front()->call->repeats.clear();
  while (!turn.sharers.empty()) turn.letters.push(turn.sharers.pop());
  for (Letter& letter : turn.letters) {
    if (const CallPtr call = std::move(letter.call)) parts_.calls.withdraw(*call);
    letter.progress.operation_slot = 0;
    if (letter.progress.tick != 0)
      parts_.activations.timers().put_back(shard.key(), work.cell->id(), letter.progress.tick);
  }
  const std::string text = inactive ? activation_failed(work, turn, error) : std::string();
  while (!turn.letters.empty()) {
    std::unique_ptr<Letter> letter = turn.letters.pop();
    if (letter->progress.cancelled) {
      parts_.table.recycle(std::move(letter));
    } else if (inactive) {
      refuse(std::move(letter), turn.durable ? Errc::recovery_failed : Errc::handler_failed, text);
    } else if (outcome == TurnOutcome::expired) {
      drop_expired(std::move(letter));
    } else {
      EntityTable::note(work, *letter);
      work.mailbox.put_back(std::move(letter));
    }
  }
}

// Each failed attempt costs one message. Returns the text for its caller.
std::string Turns::activation_failed(Work& work, Turn& turn, std::string_view error) {
  const Letter* const first = work.mailbox.front();
  if (turn.letters.empty() && first != nullptr &&
      first->traits.kind != LetterTraits::Kind::passivate) {
    turn.letters.push(work.mailbox.pop());
  }
  parts_.activations.handler_failed(*work.shard, *work.cell, turn.method(), error);
  if (turn.durable) {
    context_.count(Count::recovery_failures);
    context_.listener->log(LogLevel::error, "entity.recovery_failed",
                           describe(*work.shard, *work.cell) + " error=" + std::string(error));
  }
  if (!work.state.saved() && !work.state.dormant()) {
    work.state.set_has_timers(false);
    parts_.activations.timers().cancel_all(work.shard->key(), work.cell->id());
    return std::string(error);
  }
  if (!work.state.load_failed()) {
    work.state.on_load_failed();
    context_.listener->log(LogLevel::error, "entity.load_failed",
                           describe(*work.shard, *work.cell) + " error=" + std::string(error));
  }
  return "the entity could not load its state: " + std::string(error) +
         "; each message retries, and passivating it discards the state";
}

// Its outbox may be waiting for the answer to a later copy, which would otherwise run uncounted.
void Turns::refuse_copies(Work& work, const Letter& suspect, WorkerTag lost) {
  const auto identity = [](const Letter& letter) {
    const wire::Headers headers = wire::parse_headers(letter.message().headers);
    return std::string(headers.operation.value_or(headers.event));
  };
  Letters copies = work.mailbox.take_if([&, own = identity(suspect)](const Letter& one) {
    return one.traits.outbox && identity(one) == own;
  });
  while (!copies.empty()) refuse(copies.pop(), ReplyView::of(wire::worker_died_error(lost)));
}

void Turns::abandon(Work& work, const std::shared_ptr<Cell>& cell, std::string_view why,
                    LostHost host) {
  work.wakes.clear();
  if (work.turns.empty()) return;
  Status error(Errc::unknown_outcome, std::string(why));
  if (host.fate == HostFate::rolled_back) error = error.with_cause(kCauseRowRefused);
  Permit permit;  // the turns of a run share one
  while (!work.turns.empty()) {
    const std::shared_ptr<Turn> turn = work.turns.front();
    if (host.fate != HostFate::stuck && (permit == nullptr || !turn->followed))
      permit = work.shard->kind.nested.outlive(turn->number);
    close(work, *turn);
    work.shard->backend->abandon(*turn, cell, permit);
    const bool died = host.fate == HostFate::died;
    const Letter* const cause = turn->kind == Turn::Kind::activate ? work.mailbox.front() : nullptr;
    if (died && cause != nullptr && cause->traits.outbox) refuse_copies(work, *cause, host.session);
    end_sharers(*turn);
    if (turn->durable) parts_.outputs.fail_unsaved(turn->durable->late_replies);
    for (Letter& letter : turn->letters) {  // its handler may still read them
      EntityTable::uncount(letter);
      finish_tick(letter);
      parts_.tracer.end(letter, turn->started() ? turn->since : kNever, why);
      const ReplyAddress caller = letter.reply_address(context_.self());
      const CallPtr call = std::move(letter.call);
      // Only the store and the outbox can have it run again.
      if (died && call && call->from_outbox && (turn->durable || call->slot != 0)) {
        parts_.calls.suspect(*call, host.session);
        refuse_copies(work, letter, host.session);
      } else if (letter.progress.tick != 0) {  // nobody has sent it, so it is no dropped tell
        if (call) parts_.calls.withdraw(*call);
      } else if (call && (call->stage != Call::Stage::direct || call->from_outbox)) {
        parts_.calls.fail(*call, ReplyView::of(error));
      } else if (caller.valid() ? !call || call->slot != 0 : !work.shard->local()) {
        fail(letter, ReplyView::of(error));
      }
    }
  }
}

void Turns::fail(const Letter& letter, const ReplyView& error) {
  const ReplyAddress caller = letter.reply_address(context_.self());
  caller.valid() ? parts_.calls.answer(caller, error)
                 : context_.drop_tell(letter.name(), error.error, error.text);
}

void Turns::finish_tick(const Letter& letter) {
  if (letter.progress.tick != 0) parts_.activations.timers().finish(letter.progress.tick);
}

void Turns::drop_tick(const Letter& letter) {
  if (letter.progress.tick != 0)
    parts_.activations.timers().consume(letter.progress.tick, context_.app_now());
}

void Turns::refuse(std::unique_ptr<Letter> letter, const ReplyView& error) {
  drop_tick(*letter);
  letter->kind->totals.refusals.add(error.error);
  if (letter->trace != nullptr) parts_.tracer.end(*letter, kNever, error.status().message());
  fail(*letter, error);
  parts_.table.recycle(std::move(letter));
}

void Turns::refuse_queued(Work& work, Which which, Errc code, std::string_view text) {
  Letters refused = work.mailbox.take_if([which](const Letter& letter) {
    return which == Which::all || letter.kept.asker() != kNoNode;
  });
  while (!refused.empty()) refuse(refused.pop(), code, text);
  parts_.table.schedule(work);
}

// The caller's own node reports the timeout.
void Turns::drop_expired(std::unique_ptr<Letter> letter) {
  drop_tick(*letter);
  context_.count(Count::expired_unstarted);
  parts_.calls.on_expired(letter->caller());
  letter->kind->totals.refusals.add(Errc::expired);
  parts_.tracer.end(*letter, kNever, "expired: the deadline passed before the handler started");
  parts_.table.recycle(std::move(letter));
}

// A durable entity's hook may have changed it.
void Turns::answer_control(EntityShard& shard, std::unique_ptr<Letter> letter, bool changed) {
  const ReplyAddress caller = letter->reply_address(context_.self());
  const OutputSource source = OutputSource::of(letter->message().id);
  finish_tick(*letter);
  parts_.tracer.end(*letter, Time{}, {});
  parts_.table.recycle(std::move(letter));
  if (!caller.valid()) return;
  const auto answer = [this, caller, changed](bool committed) {
    parts_.calls.answer(caller, committed
                                    ? ReplyView{Errc::ok, {}, changed ? "\xc3" : "\xc2"}
                                    : ReplyView{Errc::unknown_outcome, "the commit failed", {}});
  };
  shard.kind.durable != nullptr ? parts_.outputs.after_commit(shard.output, source, answer)
                                : answer(true);
}

}  // namespace shardbus::runtime

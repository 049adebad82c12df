#include "runtime/backends/local_backend.hpp"

#include "base/raised.hpp"
#include "core/release/unfixed_fields.hpp"
#include "runtime/backends/local_storage.hpp"
#include "runtime/entity/turn_work.hpp"

namespace shardbus::runtime {

namespace {

LocalTurn& as_local(Turn& turn) {
  return static_cast<LocalTurn&>(turn);
}

void choose_scrutiny(const DataContext& context, Turn& turn) {
  DurableTurn& durable = *turn.durable;
  if (turn.kind != Turn::Kind::invoke || (!durable.stores_events && !durable.read_only)) return;
  const auto& state = durable.before.state.data;
  durable.guard.scrutiny =
      context.config.test != nullptr
          ? Scrutiny::fail
          : turn.shard->kind.sampler.next(turn.method(), state ? state->size() : 0);
}

// Before the turn is recorded, so that whatever its work sends later waits for its commit.
void end_durable_turn(DataContext& context, Turn& turn, TurnResult& result) {
  const DurableTurn& durable = *turn.durable;
  if (durable.work) {
    if (result.outcome != TurnOutcome::done) durable.work->undo();
    durable.work->collect(result.changes, true);
  }
  MethodSampler& sampler = turn.shard->kind.sampler;
  if (result.outcome == TurnOutcome::refused && durable.stores_events && !durable.read_only)
    sampler.on_refused(turn.method());
  if (durable.guard.finding.empty() || !sampler.on_finding(turn.method())) return;
  context.listener->log(LogLevel::error, "entity.unstored_change",
                        describe(*turn.shard, *turn.cell) + " error=" + durable.guard.finding);
}

}  // namespace

std::shared_ptr<Turn> LocalBackend::make_turn(EntityShard& shard) {
  return std::allocate_shared<LocalTurn>(CachedAllocator<LocalTurn>(), entities_.table, shard);
}

// With one release there is no other node to wait for, so the entity itself refuses what it lacks.
// But an event may still be on its way from the time of another one.
Pause LocalBackend::route(Work& work, Letter* letter) {
  const bool is_plain =
      work.shard->kind.info->releases->is_sole() &&
      (letter == nullptr || !letter->traits.event ||
       !ReleaseNeeds::is_unsubscribed(work, *letter, routed_release(*work.shard)));
  const Pause pause = is_plain ? Pause::none : route_among_releases(work, letter);
  if (pause != Pause::none || letter == nullptr) return pause;
  return wind_down_.admits(work, *letter) ? Pause::none : Pause::entity;
}

[[gnu::noinline]] Pause LocalBackend::route_among_releases(Work& work, Letter* letter) {
  const TypeInfo& type = *work.shard->kind.info;
  if (letter != nullptr && letter->traits.kind == LetterTraits::Kind::passivate) return Pause::none;
  if (type.description == nullptr) {
    if (letter == nullptr || !ReleaseNeeds::is_unsubscribed(work, *letter, 0)) return Pause::none;
    const Need need = ReleaseNeeds::with_message({}, work, *letter);
    waits_.wait(work, letter, ReleaseNeeds::missing_subscription(work, *letter, need), 0);
    return Pause::entity;
  }
  const Profile& own = type.workers.profiles.front();
  Need need = ReleaseNeeds::of_data(work);
  std::optional<Missing> missing;
  if (work.cell->phase() == core::Phase::inactive && !own.meets(need)) {
    missing = ReleaseNeeds::missing_data(work, need, own, entities_.watchdog.peer_leaves());
    if (!missing->expected && need.version > own.version) return Pause::none;  // it says why
  } else if (letter != nullptr) {
    need = ReleaseNeeds::with_message(std::move(need), work, *letter);
    if (!own.meets({0, need.method, need.unable}))
      missing = needs_.missing_for(work, *letter, need, own);
  }
  if (!missing) return Pause::none;
  waits_.wait(work, letter, *missing, own.release);
  return Pause::entity;
}

void LocalBackend::start(const std::shared_ptr<Turn>& turn) {
  if (turn->shard->kind.info->releases->has_gaps() || has_adaptable_payload(*turn)) [[unlikely]]
    narrow_payloads(*turn, routed_release(*turn->shard));
  if (turn->state) narrow_state(*turn, routed_release(*turn->shard));
  if (!turn->letters.empty() && turn->letters.front()->traits.cancellable)
    as_local(*turn).cancellation() = std::stop_source();
  if (turn->activates && turn->durable &&
      has_unfixed_field(turn->shard->kind.info->releases->history(), routed_release(*turn->shard),
                        turn->durable->before))
    as_local(*turn).note_unfixed_field();
  if (turn->durable) choose_scrutiny(context_, *turn);
  resume(turn, {});
}

void LocalBackend::abort(const std::shared_ptr<Turn>& turn) {
  if (!turn->started()) cancel(*turn->cell);
  as_local(*turn).cancellation().request_stop();
}

void LocalBackend::resume(const std::shared_ptr<Turn>& turn, std::coroutine_handle<> task) {
  LocalTurn& local = as_local(*turn);
  EntityState& state = turn->cell->work->state;
  state.set_host(EntityState::Host::executing);
  // Saving and loading for a move must not wait behind handlers that are stuck.
  const bool moves = turn->kind == Turn::Kind::deactivate
                         ? turn->reason == StopReason::moved
                         : turn->state != nullptr && !state.load_failed();
  if (executor_ != nullptr && (!moves || turn->shard->kind.behaviour.hooks)) {
    return post(local, local.issue_ticket(task), turn->cell->work->hints.may_have_chained);
  }
  local.step_inline(task);
  after_step(local);
}

void LocalBackend::post(LocalTurn& turn, std::uint64_t ticket, bool awaited) {
  struct Job {
    std::shared_ptr<LocalTurn> turn;
    bool ran = false;
  };
  const auto job = std::make_shared<Job>(Job{turn.shared_from_this()});
  const auto work = [job, ticket] {
    job->ran = job->turn->claim(ticket);
    if (job->ran) job->turn->step_claimed();
  };
  const auto done = [this, job] {
    // Every turn is closed before this backend is destroyed.
    const std::shared_ptr<LocalTurn> stepped = std::move(job->turn);
    if (job->ran && !stepped->closed) after_step(*stepped);
  };
  turn.expedited = awaited;
  const Work& entity = *turn.cell->work;
  const Letter* const cause = turn.letters.empty() ? entity.mailbox.front() : turn.letters.front();
  core::Flow flow{turn.shard->kind.info->index, core::WorkClass::awaited};
  if (!awaited) flow.of = cause == nullptr ? core::WorkClass::ask : entity.class_from(*cause);
  executor_->post({turn.shard->id.value, flow}, work, done);
}

void LocalBackend::after_step(LocalTurn& turn) {
  const bool may_run = !context_.in_user_code && !context_.held;
  const Raised queue_only(context_.in_user_code);
  EntityShard& shard = *turn.shard;
  Work& work = *turn.cell->work;
  LocalTurn::Report& report = turn.report();
  work.state.set_host(EntityState::Host::ready);
  for (LocalTurn::Wait& wait : report.waits) {
    if (wait.blocking) {
      turn.start_blocking(std::move(wait));
    } else if (in_order_.empty() || in_order_.back().until <= wait.until) {
      in_order_.push({wait.until, turn.weak_from_this(), wait.task});
    } else {
      sleepers_.push({wait.until, turn.weak_from_this(), wait.task});
    }
  }
  report.waits.clear();
  if (!turn.result().outcome) {  // an assumed size must not limit the handlers that wait
    for (const Letter& letter : turn.letters) {
      if (letter.call && letter.call->reserved && !letter.call->budget->known())
        letter.call->reserved.reset();
    }
  }
  if (!report.hook_error.empty()) {
    context_.count(Count::handler_failures);
    context_.listener->log(
        LogLevel::warn, "entity.handler_failed",
        describe(shard, *turn.cell) + " method=(deactivation) error=" + report.hook_error);
  }
  if (turn.durable && turn.result().outcome) end_durable_turn(context_, turn, turn.result());
  entities_.turns.submit(turn, turn.result());
  if (!turn.closed && (!work.wakes.empty() || (shard.kind.overlaps && !work.mailbox.empty())))
    entities_.table.schedule(work);
  // The threads should not be idle for the rest of the pass.
  if (may_run && !shard.ready.empty()) entities_.scheduler.step(shard);
}

void LocalBackend::cancel(Cell& cell) {
  const std::shared_ptr<Turn> turn = cell.work->turns.back();
  if (!as_local(*turn).claim(LocalTurn::kFirstTicket)) return;
  cell.work->state.set_host(EntityState::Host::ready);
  entities_.turns.complete(*turn, TurnOutcome::skipped);
}

void LocalBackend::abandon(Turn& turn, const std::shared_ptr<Cell>& cell, const Permit& permit) {
  LocalTurn& local = as_local(turn);
  local.claim(local.ticket());
  local.withdraw_blocking();
  local.adopt(cell, permit);
}

void LocalBackend::expedite(Cell& cell) {
  for (const std::shared_ptr<Turn>& turn : cell.work->turns) {
    const std::uint64_t ticket = as_local(*turn).ticket();
    if (ticket != 0 && !turn->expedited) post(as_local(*turn), ticket, true);
  }
}

// A suspended handler leaves its entity as an exception at that point would.
bool LocalBackend::salvage(EntityShard& shard, Cell& cell,
                           std::shared_ptr<const std::string>& state) {
  if (cell.work != nullptr) {
    bool executing = cell.work->state.host() == EntityState::Host::executing;
    for (const std::shared_ptr<Turn>& turn : cell.work->turns) {
      LocalTurn& local = as_local(*turn);
      if (!local.withdraw_blocking()) return false;
      if (local.claim(local.ticket())) executing = false;
    }
    if (executing) return false;
    if (cell.phase() == core::Phase::starting || cell.work->state.must_stop()) return true;
  }
  const std::string failure = cell.entity == nullptr ? "" : save_entity(*cell.entity, state);
  if (failure.empty()) return true;
  entities_.faults.lose_unsaved(shard, cell, failure);
  return false;
}

void LocalBackend::wake_sleepers() {
  for (Time due = next_wake(); due <= context_.now; due = next_wake()) {
    const bool in_order = !in_order_.empty() && in_order_.front().until == due;
    const Sleeper& first = in_order ? in_order_.front() : sleepers_.top();
    if (const auto turn = first.turn.lock()) turn->make_ready(first.task);
    in_order ? in_order_.pop() : sleepers_.pop();
  }
}

}  // namespace shardbus::runtime

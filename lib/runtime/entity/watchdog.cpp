#include "runtime/entity/watchdog.hpp"

#include "base/raised.hpp"

namespace shardbus::runtime {

namespace {

constexpr Duration kSweepEvery = milliseconds(50);

// During a deployment very many entities may wait with one tell, which has no deadline to meet.
bool is_due_for_routing(const Work& work, Time now) {
  if (work.hints.waits == Work::Hints::Waits::no) return false;
  const bool lone_tell = work.mailbox.size() == 1 && work.mailbox.front()->kept.asker() == kNoNode;
  return !lone_tell || now - work.hints.reviewed >= std::chrono::seconds(1);
}

// Nothing else wakes the messages that have waited for a backoff, whatever became of its failure.
bool awaits_restart(const Work& work) {
  return work.cell->life.has_failed() ||
         (work.state.restart_at() != Time{} && work.cell->phase() == core::Phase::inactive);
}

}  // namespace

void Watchdog::sweep() {
  const Raised queue_only(context_.in_user_code);
  table_.set_next_sweep(context_.now + kSweepEvery);
  shedder_.survey();
  dispatcher_.review_commit_windows();
  std::size_t busy = 0;
  for (std::size_t i = 0; i < table_.works().size(); ++i) {  // callbacks may add to it
    Work& work = *table_.works()[i];
    if (work.cell == nullptr) continue;
    ++busy;
    const Pause pause = work.shard->pause;
    if (pause == Pause::no_lease || pause == Pause::no_host) expire_stalled(work, pause);
    if (pause == Pause::no_store) expire_unleased(work);
    while (!work.mailbox.empty() && work.mailbox.front()->expired(context_.now)) {
      turns_.drop_expired(work.mailbox.pop());
      table_.schedule(work);
    }
    if (work.state.restart_at() > context_.now) {
      table_.sweep_by(work.state.restart_at());
    } else if (awaits_restart(work) || std::exchange(work.hints.answers_ports, false) ||
               is_due_for_routing(work, context_.now)) {
      table_.schedule(work);
    }
    if (work.meter != nullptr) skip_late_asks(work);
    if (!work.turns.empty()) dispatcher_.recall_overdue(work);
    ReplyGate::release_overdue(work, context_.now);
    check_turns(work);
    if (work.cell->phase() == core::Phase::stopping && !work.shard->draining()) bound_stop(work);
    if (work.hints.may_have_chained && !work.mailbox.empty()) cycles_.examine(work);
  }
  if (std::exchange(emptied_, false)) {  // so that the scheduler removes empty cells
    table_.unpause(Pause::no_host);
    table_.unpause(Pause::no_lease);
    table_.unpause(Pause::no_store);
  }
  table_.shrink(busy);
}

// Their callers then know that nothing has happened, which a timeout would not tell them.
void Watchdog::skip_late_asks(Work& work) {
  for (Letters hopeless = shedder_.take_hopeless(work, kSweepEvery); !hopeless.empty();) {
    const auto refusal = LoadShedder::refusal_of_hopeless(work, *hopeless.front());
    turns_.refuse(hopeless.pop(), refusal.view());
    table_.schedule(work);
  }
  while (Letter* const first = work.first_unstarted()) {
    const auto refusal = shedder_.judge_head(work, *first, kSweepEvery);
    if (!refusal) return;
    table_.schedule(work);
    if (first != work.mailbox.front()) work.shard->backend->cancel(*work.cell);
    if (first != work.mailbox.front()) return;  // a thread has just taken it
    turns_.refuse(work.mailbox.pop(), refusal->view());
  }
}

void Watchdog::check_turns(Work& work) {
  const Duration limit = work.shard->kind.options().slow_handler;
  for (const std::shared_ptr<Turn>& turn : work.turns) {
    if (turn != work.turns.front() && !turn->concurrent) break;  // pipelined behind the first
    if (!turn->started()) turn->since = context_.now;
    const Duration took = context_.now - turn->since;
    if (limit.count() == 0 || took < limit || std::exchange(turn->logged_slow, true)) continue;
    activations_.log_slow(*work.shard, *work.cell, turn->method(), took);
  }
}

// A hook that holds up no message, is saving a state or may not have started gets more time.
void Watchdog::bound_stop(Work& work) {
  Turn& turn = *work.turns.front();
  if (context_.now - turn.since < context_.config.handoff_timeout) return;
  const bool queued = work.shard->backend->may_be_queued(turn);
  const bool moves = turn.reason == StopReason::moved;
  if (queued && moves) turn.since = context_.now;  // a long handler must not cost it its state
  const bool urgent = !work.mailbox.empty() && !queued && !moves;
  const Duration limit =
      context_.config.handoff_timeout * (urgent ? 1 : DrainDeadlines::kStatePatience);
  if (context_.now - turn.since >= limit) moves_.force(work, turn.reason);
}

Time Watchdog::give_up_time(const Letter& letter, const EntityShard& shard) const {
  const Pause why = shard.pause;
  const Time since = std::max(letter.queued, shard.paused_since);
  const Time deadline = letter.kept.deadline();
  if (why == Pause::no_host && leaving_) return deadline;
  if (letter.progress.tick != 0) return kNever;
  // That peer may send its workers here.
  if (why == Pause::no_host && peer_leaves_ && !shard.kind.info->hosted())
    return deadline == kNever ? kNever : letter.queued + (deadline - letter.queued) / 10 * 9;
  if (why == Pause::no_host && shard.kind.info->kept_for_tells && !letter.is_durable_tell())
    return letter.queued +
           std::min(context_.config.unknown_type_wait, (deadline - letter.queued) / 4 * 3);
  const bool waited_for_peer = letter.progress.give_up == kNever && shard.kind.info->kept_for_tells;
  if (letter.progress.give_up != Time{} && !waited_for_peer) return letter.progress.give_up;
  if (why == Pause::no_host) {  // with a host elsewhere, the shard is about to move there
    const DataConfig& config = context_.config;
    return since +
           (shard.kind.info->owned_elsewhere ? config.held_wait : config.unknown_type_wait) +
           (letter.is_durable_tell() ? config.durable_tell_wait : Duration{});
  }
  // A caller on another node should hear the reason before its own timeout, which tells nothing.
  const bool remote = letter.kept.asker() != kNoNode && letter.kept.asker() != context_.self();
  return remote && deadline != kNever ? since + (deadline - since) * 3 / 4 : deadline;
}

// Tells keep waiting. An asker hears the reason before its own timeout.
void Watchdog::expire_unleased(Work& work) {
  const DurablePort::Obstacle obstacle = table_.durable()->obstacle(*work.shard);
  Letters late = work.mailbox.take_if([&](const Letter& letter) {
    if (letter.kept.asker() == kNoNode) return false;
    const Duration patience = (letter.kept.deadline() - letter.queued) / 10 * 9;
    return obstacle.store_failed || context_.now - letter.queued >= patience;
  });
  emptied_ = emptied_ || !late.empty();
  if (!late.empty()) table_.schedule(work);
  while (!late.empty()) turns_.refuse(late.pop(), Errc::store_unavailable, obstacle.text);
}

void Watchdog::expire_stalled(Work& work, Pause why) {
  Letters late = work.mailbox.take_if([&](Letter& letter) {
    letter.progress.give_up = give_up_time(letter, *work.shard);
    table_.sweep_by(letter.progress.give_up);
    return letter.progress.give_up <= context_.now;
  });
  if (late.empty()) return;
  const bool no_host = why == Pause::no_host;
  const Status error = no_host
                           ? no_worker_hosts(work.shard->kind.info->name)
                           : Status(Errc::expired, "the node of a strict entity has no majority");
  ReplyView refusal = ReplyView::of(error);
  if (leaving_) refusal.error = Errc::expired;
  while (!late.empty()) {
    turns_.refuse(late.pop(), refusal);
  }
  emptied_ = true;
}

}  // namespace shardbus::runtime

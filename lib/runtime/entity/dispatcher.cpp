#include "runtime/entity/dispatcher.hpp"

namespace shardbus::runtime {

namespace {

constexpr int kOverdueHorizons = 8;

bool is_below_limit(const EntityKind& kind) {
  const std::uint32_t limit = kind.options().max_concurrency;
  return limit == 0 || kind.nested.running() + kind.nested.abandoned() < limit;
}

// A follower inherits its predecessor's place under max_concurrency. That place may have been lent
// to a nested call, or be one beyond the limit.
bool may_inherit_place(const Work& work) {
  const EntityKind& kind = work.shard->kind;
  const std::uint32_t limit = kind.options().max_concurrency;
  const MethodLoad* const last = work.turns.back()->claim.method;
  return limit == 0 || (kind.nested.running() + kind.nested.abandoned() <= limit &&
                        (last == nullptr || !last->suspends));
}

bool has_nested_call(Work& work) {
  bool& may = work.hints.may_have_nested;
  may = may && work.mailbox.find([](const Letter& one) { return one.traits.nested; }) != nullptr;
  return may;
}

}  // namespace

bool Dispatcher::may_go(core::Flow flow) {
  const EntityKind& kind = table_.kinds()[flow.type];
  const bool commits =
      stores_limit_ && kind.durable != nullptr && flow.of != core::WorkClass::awaited;
  return is_below_limit(kind) && (!commits || commit_window(flow.database).has_room());
}

bool Dispatcher::contend(Work& work, Letter& letter, Host& host, Turn::Kind kind) {
  EntityShard& shard = *work.shard;
  const bool invokes = kind == Turn::Kind::invoke;
  const bool limited = invokes && shard.kind.options().max_concurrency > 0;
  const core::Flow flow{shard.kind.info->index, work.class_from(letter), shard.database};
  const bool awaited = flow.of == core::WorkClass::awaited;
  bool goes = false;
  if (granted_ == &work && !grant_used_) {
    goes = grant_used_ = awaited || grantor_ == &host;
  } else if (!limited) {  // a limit spans all hosts, so only `next` knows whose turn it is
    goes = awaited || (host.slots.has_room() && !host.contended && (!invokes || may_go(flow)));
  }
  if (!goes) {
    wait(work, awaited ? awaited_ : host, flow);
    return false;
  }
  work.place.leave();
  if (granted_ == &work && grantor_ != nullptr && !host.slots.bounded() && invokes)
    grantor_->queue.charge(letter.method().elapsed.mean());
  if (stores_limit_ && invokes && shard.kind.durable != nullptr &&
      (letter.traits.access != MethodAccess::read_only || letter.traits.has_operation) &&
      !shard.kind.durable->has_open_write(work))
    commit_window(flow.database).take();
  return true;
}

void Dispatcher::wait(Work& work, Host& host, core::Flow flow) {
  using End = core::Line<Work>::End;
  EntityKind& kind = work.shard->kind;
  work.involved = news_ = true;
  if (&host == &awaited_ && has_nested_call(work)) {
    if (std::ranges::count(nesting_, &kind) == 0) nesting_.push_back(&kind);
    return kind.nested.awaited().join(work.place, work);
  }
  // It has waited once already, for its activation.
  const bool resumes = std::exchange(work.hints.had_grant, false);
  host.queue.join(work.place, work, flow, resumes ? End::front : End::back);
  congest(host);
}

void Dispatcher::congest(Host& host) {
  if (!std::exchange(host.contended, true)) hosts_.push_back(&host);
  news_ = true;
}

// Whether another entity waits for something that a longer run would take.
bool Dispatcher::has_rival(const Host& host, EntityKind& kind) {
  if (host.queue.any([this](core::Flow flow) { return may_go(flow); })) return true;
  if (kind.options().max_concurrency == 0) return false;
  const auto of_type = [&kind](core::Flow flow) { return flow.type == kind.info->index; };
  return !kind.nested.awaited().empty() ||
         std::ranges::any_of(hosts_, [&](const Host* one) { return one->queue.any(of_type); });
}

bool Dispatcher::admit_follower(Work& work, Letter& letter, Host& host) {
  const MethodLoad& method = letter.method();
  // Reads that wait gain more by overlapping.
  if (letter.traits.access != MethodAccess::exclusive && method.suspends) return false;
  if (work.turns.back()->claim.recalled || work.turns.size() >= work.hints.run_limit) return false;
  if (!may_inherit_place(work)) return false;
  const Duration horizon = host.slots.horizon();
  const Duration takes = method.elapsed.cost(context_.now, horizon);
  const Turn& first = *work.turns.front();
  if (first.claim.released || context_.now - first.since > kOverdueHorizons * horizon) return false;
  return work.hints.planned + takes <= horizon && host.slots.has_room_ahead() &&
         (granted_ == &work || !has_rival(host, work.shard->kind));
}

// An activation claims what its message will need, so that only those start whose call can follow.
void Dispatcher::claim(Work& work, Turn& turn, Letter& cause, Host& host) {
  EntityKind& kind = work.shard->kind;
  const bool invokes = turn.kind == Turn::Kind::invoke;
  if (invokes && !turn.follows && kind.options().max_concurrency > 0)
    kind.nested.on_started(turn.number);
  work.hints.had_grant = !invokes && granted_ == &work;
  if (!host.slots.bounded()) return;
  MethodLoad& method = cause.method();
  const Duration cost = method.held.cost(context_.now, host.slots.horizon());
  Turn::Claim& own = turn.claim;
  own.host = &host;
  own.method = &method;
  own.found_idle = host.slots.used() == 0 && !turn.follows;
  const bool awaited = !turn.follows && work.class_from(cause) == core::WorkClass::awaited;
  own.slot = awaited ? host.slots.take_extra() : host.slots.take(cost, !turn.follows);
  own.planned = method.elapsed.cost(context_.now, host.slots.horizon());
  work.hints.planned += own.planned;
  if (granted_ == &work && grantor_ != nullptr && invokes) grantor_->queue.charge(cost);
}

void Dispatcher::leave_slot(Turn& turn, Duration held) {
  Turn::Claim& own = turn.claim;
  // An activation says nothing about the method that caused it.
  if (turn.kind == Turn::Kind::invoke)
    own.method->held.add(context_.now, held, own.host->slots.horizon());
  own.method->slot_seconds += std::chrono::duration<double>(held).count();
  if (own.found_idle) own.host->slots.on_round_trip(context_.now - turn.since - held);
}

void Dispatcher::on_released(Turn& turn, Duration held) {
  if (turn.claim.host == nullptr || std::exchange(turn.claim.released, true)) return;
  leave_slot(turn, held);
  turn.claim.method->suspends |= turn.kind == Turn::Kind::invoke;
  turn.claim.host->slots.release(turn.claim.slot);
  if (turn.cell->work->hints.followers > 0) {  // they use no slot while they wait for it
    for (const std::shared_ptr<Turn>& one : turn.cell->work->turns) {
      if (one->follows && one->claim.host != nullptr)
        one->claim.host->slots.mark_slow(one->claim.slot);
    }
  }
  review();
}

void Dispatcher::on_timed(Turn& turn, Duration elapsed) {
  if (turn.claim.host == nullptr) return;
  if (!turn.claim.released) leave_slot(turn, elapsed);
  turn.claim.method->elapsed.add(context_.now, elapsed, turn.claim.host->slots.horizon());
}

void Dispatcher::release(Work& work, Turn& turn, Turn* heir) {
  NestedCalls& nested = work.shard->kind.nested;
  if (nested.on_ended(turn.number) && heir != nullptr) nested.on_started(heir->number);
  if (turn.claim.host != nullptr) turn.claim.host->slots.release(turn.claim.slot);
  if (heir != nullptr && heir->claim.host != nullptr)
    heir->claim.host->slots.promote(heir->claim.slot);
  work.hints.planned -= turn.claim.planned;
  review();
}

Work* Dispatcher::next_nested() {
  std::erase_if(nesting_, [](EntityKind* kind) { return kind->nested.awaited().empty(); });
  for (EntityKind* const kind : nesting_) {
    if (is_below_limit(*kind) ||
        (kind->nested.abandoned() == 0 && kind->nested.all_wait_for_their_type()))
      return &kind->nested.awaited().pop();
  }
  return nullptr;
}

// The host that was served goes last, so that all get their share of a type's limit.
Work* Dispatcher::next() {
  grantor_ = nullptr;
  grant_used_ = false;
  Work* work = next_nested();
  std::erase_if(hosts_, [](Host* host) { return !(host->contended = !host->queue.empty()); });
  for (auto at = hosts_.begin(); work == nullptr && at != hosts_.end(); ++at) {
    if (!(*at)->slots.has_room()) continue;
    work = (*at)->queue.pop([this](core::Flow flow) { return may_go(flow); });
    if (work == nullptr) continue;
    grantor_ = *at;
    std::rotate(at, at + 1, hosts_.end());
  }
  granted_ = work;
  news_ = work != nullptr;
  return work;
}

void Dispatcher::remove(Host& host) {
  while (Work* const work = host.queue.pop([](core::Flow) { return true; })) table_.schedule(*work);
  std::erase(hosts_, &host);
}

void Dispatcher::recall_overdue(Work& work) {
  const Turn& first = *work.turns.front();
  if (first.claim.host == nullptr || first.claim.recalled ||
      context_.now - first.since < kOverdueHorizons * first.claim.host->slots.horizon())
    return;
  // A call that goes back would fail the repeats that wait for it.
  const auto has_repeat = [](const Letter& one) { return one.call && !one.call->repeats.empty(); };
  // A worker that leaves finishes what it was sent: there may be no other host.
  bool recalls = !work.shard->draining() || work.shard->mode == EntityShard::Mode::moving;
  for (auto at = work.turns.rbegin(); at != work.turns.rend(); ++at) {
    Turn& turn = **at;
    Turn::Claim& own = turn.claim;
    const bool quick = own.slot.held && own.slot.cost > Duration::zero();
    // Whatever follows a recalled turn must go back too, or it would overtake that.
    recalls &= (quick || turn.follows) && turn.kind == Turn::Kind::invoke && !turn.concurrent &&
               turn.letters.find(has_repeat) == nullptr;
    if (recalls && !std::exchange(own.recalled, true)) work.shard->backend->recall(turn);
    if (!quick) continue;
    own.method->held.doubt();
    own.method->elapsed.doubt();
    own.host->slots.mark_slow(own.slot);
    review();
  }
}

core::CommitWindow& Dispatcher::commit_window(std::uint32_t database) {
  if (database >= windows_.size()) windows_.resize(database + 1);
  return windows_[database];
}

void Dispatcher::on_commits_changed() {
  stores_limit_ = std::ranges::any_of(windows_, &core::CommitWindow::limits);
  review();
}

void Dispatcher::review_commit_windows() {
  for (core::CommitWindow& window : windows_) window.review();
  on_commits_changed();
}

}  // namespace shardbus::runtime

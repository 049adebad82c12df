#include "runtime/entity/drain_deadlines.hpp"
#include "runtime/entity/move_faults.hpp"
#include "runtime/entity/slow_drain.hpp"

#include <algorithm>
#include <set>

namespace shardbus::runtime {

namespace {

constexpr Duration kHandlerGrace = milliseconds(100);
constexpr Duration kLongHandlerCheck = milliseconds(50);
constexpr Duration kStatesReserve = std::chrono::seconds(3);
constexpr Duration kTransferReserve = std::chrono::seconds(1);

// The oldest turn that is a handler, or may be waiting for the thread of one.
const Turn* oldest_handler(const EntityShard& shard) {
  const Turn* oldest = nullptr;
  if (shard.turns == 0) return oldest;
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work == nullptr || cell->work->turns.empty()) continue;
    const Turn& turn = *cell->work->turns.front();
    if (turn.kind != Turn::Kind::invoke && !shard.backend->may_be_queued(turn)) continue;
    if (oldest == nullptr || turn.since < oldest->since) oldest = &turn;
  }
  return oldest;
}

// The drain has started it, for the sake of a kept reply port.
bool is_timer_of_drain(const Turn& turn) {
  return turn.kind == Turn::Kind::invoke && turn.since > turn.shard->draining_since &&
         !precedes_drain(turn) && turn.letters.front()->is_timer_or_reminder();
}

std::string still_running(const Turn& turn) {
  return entity_name(*turn.shard, *turn.cell) + " is still running " + std::string(turn.method()) +
         "; try again when it has ended, or restart its host";
}

std::string still_owes(const EntityShard& shard, const Call& call) {
  return entity_name(shard, *shard.cells.find(call.entity)) +
         " has not answered a kept reply port yet; try again when it has, or lower its port_wait";
}

bool can_go_back(const EntityShard& shard) {
  return shard.mode == EntityShard::Mode::moving &&
         (shard.backend->can_resume(shard) || (shard.progress.optional && !shard.local()));
}

bool only_saves_or_loads(const EntityShard& shard) {
  if (shard.turns == 0 || shard.local()) return false;
  const auto moves_state = [](const std::shared_ptr<Turn>& turn) {
    return !turn->durable && (turn->kind == Turn::Kind::deactivate || turn->state != nullptr);
  };
  return std::ranges::all_of(shard.cells, [&](const Cell::Owner& cell) {
    return cell->work == nullptr || std::ranges::all_of(cell->work->turns, moves_state);
  });
}

}  // namespace

Duration DrainDeadlines::reserve_of(Duration time) {
  return std::min(time / 4, kStatesReserve);
}

// Refusing for a while lets a passing failure heal. Most of the time is left for the transfers.
void DrainDeadlines::leave_by(Time deadline) {
  const Duration time = std::max(deadline, context_.now) - context_.now, quarter = time / 4;
  forced_from_ =
      std::min(forced_from_, context_.now + std::min(quarter, context_.config.handoff_timeout));
  if (deadline == kNever) return;
  cutoff_ = std::min(cutoff_, deadline - std::min(quarter, kTransferReserve));
  patient_until_ = std::min({patient_until_, cutoff_, deadline - reserve_of(time)});
}

void DrainDeadlines::begin(EntityShard& shard) const {
  shard.draining_since = context_.now;
  shard.progress = {context_.now, context_.now, shard.active};
}

Time DrainDeadlines::due(const EntityShard& shard) const {
  const Time since = shard.progress.advanced;
  const Time limit =
      std::min(since + context_.config.handoff_timeout,
               std::max(shard.progress.overdue ? patient_until_ : cutoff_, since + kHandlerGrace));
  return std::max(limit, std::min(shard.progress.recheck, cutoff_));
}

// Such a port counts as a running handler. Other ports hold up a move only briefly, because nothing
// may be about to answer them.
const Call* DrainDeadlines::oldest_declared_port(const EntityShard& shard) const {
  const Call* oldest = nullptr;
  for (const Call* const call : ports_.awaited_in(shard.key())) {
    if (call->port.until == kNever || shard.cells.find(call->entity) == nullptr) continue;
    if (oldest == nullptr || call->port.since < oldest->port.since) oldest = call;
  }
  return oldest;
}

// Under a steady load of slow handlers there is always one, so each new one doubles the limit.
std::string DrainDeadlines::why_put_off(EntityShard& shard) const {
  MovePatience& patience = shard.patience;
  if (!patience.applies || forced_from_ != kNever || !shard.backend->can_resume(shard)) return {};
  const Turn* const turn = oldest_handler(shard);
  patience.limit = std::clamp(patience.limit, long_handler(), context_.config.handoff_timeout);
  const auto blames = [&](Time since, std::uint64_t work) {
    if (context_.now - since < patience.limit) return false;
    if (std::exchange(patience.blamed, work) != work) patience.limit *= 2;
    return true;
  };
  if (turn != nullptr && blames(turn->since, turn->number)) return still_running(*turn);
  const Call* const call = oldest_declared_port(shard);
  return call != nullptr && blames(call->port.since, call->slot) ? still_owes(shard, *call) : "";
}

bool DrainDeadlines::is_patient_stop(const EntityShard& shard) const {
  if (forced_from_ == kNever) return shard.backend->host_leaves(shard);
  return patient_until_ != kNever && context_.now + long_handler() < patient_until_;
}

// For a shard whose time is up. A stop waits until its own deadline, and a move is put off. An
// operator's move does end a handler of this process, since nothing else but a restart could.
bool DrainDeadlines::spares_handlers(EntityShard& shard) const {
  const Turn* const turn = oldest_handler(shard);
  if (turn == nullptr)  // without any turn, its entities are waiting for that host's slots
    return shard.turns == 0 && forced_from_ == kNever && shard.backend->host_leaves(shard);
  if (forced_from_ != kNever) return patient_until_ != kNever && context_.now < patient_until_;
  if (shard.backend->host_leaves(shard)) return true;
  const bool ends_it = shard.local() && !shard.patience.applies && !is_timer_of_drain(*turn);
  if (!can_go_back(shard) || ends_it) return false;
  shard.progress.put_off = still_running(*turn);
  return true;
}

// Such handlers are not stuck: their asks are queued or running elsewhere, and have deadlines.
bool DrainDeadlines::only_awaits_asks(const EntityShard& shard) const {
  std::set<std::uint64_t> awaiting;
  const auto is_nested = [](const Asks::Ask& ask) {
    return ask.origin.session == 0 && ask.origin.from_entity;
  };
  for (const std::uint64_t slot : asks_.slots().find_all(is_nested)) {
    const std::string& headers = asks_.slots().at(slot).origin.headers;
    const wire::CallChain chain = wire::parse_chain(wire::parse_headers(headers).chain);
    if (!chain.empty()) awaiting.insert(chain.back().turn);
  }
  const auto awaits = [&](const std::shared_ptr<Turn>& turn) {
    return turn->kind != Turn::Kind::deactivate && awaiting.contains(turn->number);
  };
  bool found = false;
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work == nullptr || cell->work->turns.empty()) continue;
    if (std::ranges::any_of(cell->work->turns, awaits)) {
      found = true;
    } else if (cell->work->turns.front()->since <= shard.progress.advanced) {
      return false;
    }
  }
  return found;
}

// A message that is still on its way to the worker would run after those of the next host. So would
// one that is queued there, until the worker has read its CANCEL.
bool DrainDeadlines::may_abandon(EntityShard& shard) const {
  // A stuck hook can cause new turns for ever.
  const Time latest =
      shard.progress.advanced + context_.config.handoff_timeout + context_.config.worker_lease;
  if (context_.now >= std::min(cutoff_, latest)) return true;
  DrainProgress& progress = shard.progress;
  if (shard.backend->cancel_queued(shard, progress.cancelled)) progress.cancelled = context_.now;
  if (!shard.backend->may_start_unread(shard, std::max(progress.advanced, progress.cancelled)))
    return true;
  progress.recheck = context_.now + kLongHandlerCheck;
  return false;
}

bool DrainDeadlines::expire(EntityShard& shard) const {
  const Time now = context_.now;
  DrainProgress& progress = shard.progress;
  if (progress.put_off.empty() && now - progress.examined >= kLongHandlerCheck) {
    progress.examined = now;
    progress.put_off = why_put_off(shard);
    // Quick calls during the drain do not count, because a stuck hook can make them for ever.
    const Turn* const turn = oldest_handler(shard);
    if (turn != nullptr && (now - turn->since >= long_handler() || precedes_drain(*turn)))
      progress.handler_seen = now;
    // Asked this early, the worker has usually answered by the time that it matters.
    if (now >= progress.advanced + context_.config.handoff_timeout / 2)
      shard.backend->may_start_unread(shard, progress.advanced);
  }
  if (now < due(shard)) return false;
  const Duration timeout = context_.config.handoff_timeout;
  if (forced_from_ == kNever && !shard.backend->host_leaves(shard) && can_go_back(shard)) {
    // Even a stuck handler stays meanwhile, because ending it would cost the shard all its ports.
    if (const Call* const call = oldest_declared_port(shard)) {
      progress.put_off = still_owes(shard, *call);
      progress.advanced = now;
      return false;
    }
  }
  // The time for hooks and saving begins when the last handler has ended.
  if (progress.handler_seen > progress.advanced && oldest_handler(shard) == nullptr) {
    progress.advanced = progress.handler_seen;
    progress.overdue = false;
    return false;
  }
  const bool saving = only_saves_or_loads(shard);
  if (saving && now < shard.progress.advanced + timeout) return false;
  // Its state may be queued behind another, or its handler may await a shard that is being sent.
  const bool flowing = context_.state_flowed > std::max(now - timeout, shard.draining_since);
  const bool waits = flowing && (saving || now < cutoff_);
  const bool slow_save = saving && !forced() && shard.backend->keeps_objects(shard);
  progress.overdue = !waits && spares_handlers(shard);
  if (!waits && !progress.overdue) {
    const bool slow_ask = shard.local() && forced_from_ == kNever && only_awaits_asks(shard);
    if (!(slow_save || slow_ask) || ++progress.extensions >= kStatePatience)
      return may_abandon(shard);
  }
  shard.progress.advanced = waits ? context_.state_flowed : now;
  return false;
}

}  // namespace shardbus::runtime

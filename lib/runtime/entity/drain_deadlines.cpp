#include "runtime/entity/drain_deadlines.hpp"

#include <algorithm>

namespace shardbus::runtime {

namespace {

constexpr Duration kHandlerGrace = milliseconds(100);
constexpr Duration kTransferReserve = std::chrono::seconds(1);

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

// Refusing for a while lets a passing failure heal. Most of the time is left for the transfers.
void DrainDeadlines::leave_by(Time deadline) {
  const Duration quarter = (std::max(deadline, context_.now) - context_.now) / 4;
  forced_from_ =
      std::min(forced_from_, context_.now + std::min(quarter, context_.config.handoff_timeout));
  if (deadline != kNever)
    cutoff_ = std::min(cutoff_, deadline - std::min(quarter, kTransferReserve));
}

void DrainDeadlines::begin(EntityShard& shard) const {
  shard.draining_since = context_.now;
  shard.progress = {context_.now, context_.now, shard.active};
}

Time DrainDeadlines::due(const EntityShard& shard) const {
  const Time since = shard.progress.advanced;
  return std::min(since + context_.config.handoff_timeout,
                  std::max(cutoff_, since + kHandlerGrace));
}

bool DrainDeadlines::expire(EntityShard& shard) const {
  const Time now = context_.now;
  if (now < due(shard)) return false;
  const Duration timeout = context_.config.handoff_timeout;
  const bool saving = only_saves_or_loads(shard);
  if (saving && now < shard.progress.advanced + timeout) return false;
  // Its state may be queued behind another, or its handler may await a shard that is being sent.
  const bool flowing = context_.state_flowed > std::max(now - timeout, shard.draining_since);
  const bool waits = flowing && (saving || now < cutoff_);
  const bool slow_save = saving && !forced() && shard.backend->keeps_objects(shard);
  if (!waits && !(slow_save && ++shard.progress.extensions < kStatePatience)) return true;
  shard.progress.advanced = waits ? context_.state_flowed : now;
  return false;
}

}  // namespace shardbus::runtime

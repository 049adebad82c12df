#include "runtime/entity/entity_runtime.hpp"

#include "base/raised.hpp"

namespace shardbus::runtime {

void EntityRuntime::host(const TypeInfo& type, EntityType definition) {
  EntityKind& kind = table.kind(type);
  Behaviour behaviour = behaviour_of(definition);
  behaviour.description.clear();
  activations.configure(kind, std::move(behaviour));
  kind.local = std::make_shared<const LocalType>(LocalType{
      std::move(definition), context.config.self.name, context.self(), context.config.clock});
  for (EntityShard* const shard : table.shards()) {  // workers had them so far
    if (&shard->kind == &kind) moves.drain(*shard, EntityShard::Mode::rehosting);
  }
}

bool EntityRuntime::keep_alive(EntityShard& shard, std::string_view id) {
  if (shard.draining() || shard.untracked || shard.kind.owes_hooks) return false;
  const Cell* const cell = shard.cells.find(id);
  if (cell != nullptr && (cell->phase() != core::Phase::inactive || !cell->work->mailbox.empty()))
    return false;
  admission.post(shard, {{}, id, kActivateMethod, {}}, 0);
  return true;
}

void EntityRuntime::request_save(EntityShard& shard, const Cell& cell) {
  if (shard.kind.durable == nullptr) return;
  shard.kind.methods.sends_between_turns = true;
  // A thread can answer a port before the node learns that its handler has kept it.
  const bool may_keep = cell.work != nullptr && !cell.work->turns.empty() &&
                        cell.work->turns.front()->kind == Turn::Kind::invoke;
  if (shard.draining() && !may_keep &&
      !calls.kept_ports().keep_active(shard.key(), cell.id(), shard.backend->port_limits(cell)))
    return;  // its deactivation saves it
  admission.post(shard, {{}, cell.id(), kSaveMethod, {}}, 0);
}

void EntityRuntime::reschedule(EntityShard& shard) {
  table.unpause(shard);
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work != nullptr) table.schedule(*cell->work);
  }
}

void EntityRuntime::fire_timers() {
  // Timers that are due together must not fill the backlog within one pass.
  constexpr int kPerPass = 1024;
  for (int i = 0; i < kPerPass; ++i) {
    const auto tick = activations.timers().fire(context.app_now());
    if (!tick) return;
    EntityShard& shard = table.shard(tick->shard);
    if (context.now < shard.kind.timers_held_until) {
      activations.timers().postpone(tick->serial, shard.kind.timers_held_until);
      continue;
    }
    ++shard.kind.inputs;
    admission.post(shard, {{}, tick->entity, tick->timer->method, tick->timer->payload},
                   tick->serial);
  }
}

// Nothing is answered or sent: the node's asks and sessions have ended already.
void EntityRuntime::shut_down() {
  context.in_user_code = true;
  for (const std::unique_ptr<Work>& one : table.works()) {
    Work& work = *one;
    if (work.turns.empty()) continue;
    work.wakes.clear();
    const std::shared_ptr<Cell> cell = work.shard->cells.take(*work.cell);
    for (const std::shared_ptr<Turn>& turn : std::exchange(work.turns, {})) {
      turn->closed = true;
      if (work.shard->local()) work.shard->backend->abandon(*turn, cell, {});
    }
  }
  for (EntityKind& kind : table.kinds()) {
    for (const std::unique_ptr<EntityShard>& shard : kind.shards) {
      if (shard == nullptr) continue;
      shard->cells = CellMap(0);
      shard->environment.reset();
      shard->gate.reset();
      shard->output = {};
    }
  }
}

}  // namespace shardbus::runtime

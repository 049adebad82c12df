#include "runtime/routing/departures.hpp"

#include <algorithm>

namespace shardbus::runtime {

const core::Region& Departures::region_of(const EntityShard& shard) const {
  return shards_.types()[shard.kind.info->index].shards[shard.id.value].region;
}

std::string Departures::name_of(NodeKey node) const {
  const NodeInfo* const info = links_.info(node);
  return info == nullptr ? "the next owner" : "node '" + info->name + "'";
}

Clearance Departures::clear(EntityShard& shard, bool stopped) {
  if (shards_.types()[shard.kind.info->index].shards[shard.id.value].repartitions)
    return Clearance::wait;
  const core::Region& region = region_of(shard);
  if (!stopped && region.stopping() && !shard.progress.put_off.empty()) {
    report_delay(shard, shard.progress.put_off);
    return Clearance::stay;
  }
  if (!region.stopping() || region.next() == context_.self()) {  // called off
    sender_.remove(shard);
    if (region.stopping() && (shard.dormant > 0 || shard.sealed)) return Clearance::stay;
    return stopped ? Clearance::go : Clearance::wait;
  }
  if (!stopped && (!shard.faulted || entities_.deadlines.forced())) return Clearance::wait;
  if (const StateSender::Transfer* const transfer = sender_.find(shard)) {
    const bool current = transfer->generation == region.next_generation();
    if (current && links_.transfers(transfer->to).value_or(true)) return follow(*transfer);
    sender_.remove(shard);
  }
  return examine(shard, region, stopped);
}

bool Departures::puts_off(EntityShard& shard) {
  const std::string why = shard.draining() ? "" : entities_.deadlines.why_put_off(shard);
  if (why.empty()) return false;
  report_delay(shard, why);
  shard.patience.applies = false;
  return true;
}

void Departures::report_delay(const EntityShard& shard, const std::string& why) {
  if (!shard.patience.applies) return entities_.faults.refuse(shard, why);
  context_.listener->log(LogLevel::info, "move.put_off",
                         "type=" + shard.kind.info->name +
                             " shard=" + std::to_string(shard.id.value) + " reason=" + why);
}

// Why the entity's state cannot go there, with the remedy; empty if it can.
std::string Departures::objection(const Work& work, NodeKey next) {
  const EntityState& state = work.state;
  if (!state.saved()) {
    if (!state.dormant() || !state.fault()) return {};
    return "could not be saved: " + *state.fault();
  }
  const std::size_t size = state.saved()->size();
  const auto too_large = [size](const std::string& limit) {
    return "has a state of " + std::to_string(size) + " bytes, " + limit;
  };
  if (size > context_.config.max_state_bytes) {
    return too_large("more than max_state_bytes (" +
                     std::to_string(context_.config.max_state_bytes) +
                     "); raise that or shrink the state");
  }
  if (size <= wire::kPayloadBytesMax || links_.transfers(next).value_or(true)) return {};
  return too_large("and " + name_of(next) + " takes at most " +
                   std::to_string(wire::kPayloadBytesMax) + "; upgrade that node");
}

Clearance Departures::examine(EntityShard& shard, const core::Region& region, bool stopped) {
  shard.faulted = false;
  std::vector<Work*> works;  // destructors may add cells
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work != nullptr && cell->work->state.arrived()) works.push_back(cell->work);
  }
  std::vector<core::SavedEntity> states;
  bool large = false;
  for (Work* const work : works) {
    const std::string why = objection(*work, region.next());
    if (why.empty()) {
      if (!work->state.saved()) continue;
      large = large || work->state.saved()->size() > wire::kPayloadBytesMax;
      states.push_back({std::string(work->cell->id()), {}, false, work->state.saved()});
    } else if (entities_.deadlines.forced()) {
      entities_.faults.lose_unsaved(shard, *work->cell, "it " + why);
      work->state.set_saved({});
      Activations::drop_dormant(*work);
    } else {
      const char* const remedy =
          work->state.saved() ? "" : "; fix that, or passivate it to discard its state";
      entities_.faults.refuse(shard, entity_name(shard, *work->cell) + " " + why + remedy);
      return Clearance::stay;
    }
  }
  if (!stopped) return Clearance::wait;
  if (states.empty() || !links_.transfers(region.next()).value_or(large)) return Clearance::go;
  shard.sealed = true;
  sender_.start({&shard, region.next(), region.next_generation(), std::move(states)});
  return Clearance::wait;
}

Clearance Departures::follow(const StateSender::Transfer& transfer) {
  if (transfer.status == wire::StateStatus::ready) return Clearance::go;
  if (transfer.status == wire::StateStatus::receiving) return Clearance::wait;
  if (entities_.deadlines.forced()) return Clearance::go;  // the next owner keeps the bytes
  if (transfer.status == wire::StateStatus::loading) return Clearance::wait;
  const EntityShard& shard = *transfer.shard;
  entities_.faults.refuse(shard, "on " + name_of(transfer.to) + ", " + transfer.failure);
  sender_.remove(shard);
  return Clearance::stay;
}

void Departures::finish(StoppedShard& stopped, NodeKey next) {
  const EntityShard& shard = *entities_.table.kind(*stopped.type).shards[stopped.id.value];
  const StateSender::Transfer* const transfer = sender_.find(shard);
  if (transfer != nullptr && transfer->status == wire::StateStatus::failed) {
    const std::string text = "on " + name_of(transfer->to) + ", " + transfer->failure;
    entities_.faults.note_loss(shard, text);
    context_.listener->log(LogLevel::error, "move.forced",
                           "type=" + stopped.type->name +
                               " shard=" + std::to_string(stopped.id.value) + " reason=" + text);
  }
  if (sender_.remove(shard) || next == context_.self()) return;
  for (core::SavedEntity& saved : stopped.states) {
    if (saved.shared != nullptr) saved.state = *std::exchange(saved.shared, nullptr);
  }
}

void Departures::tick() {
  std::vector<const EntityShard*> dropped;
  for (const StateSender::Transfer& transfer : sender_.transfers()) {
    if (transfer.shard->mode != EntityShard::Mode::moving) dropped.push_back(transfer.shard);
  }
  for (const EntityShard* const shard : dropped) sender_.remove(*shard);
  sender_.tick();
}

}  // namespace shardbus::runtime

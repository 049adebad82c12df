#include "runtime/entity/move_faults.hpp"

#include "wire/text.hpp"

namespace shardbus::runtime {

namespace {

constexpr std::size_t kFaultsMax = 512;  // all of them fit one reply
constexpr std::size_t kNamedMax = 8;

std::string shard_fields(const EntityShard& shard) {
  return "type=" + shard.kind.info->name + " shard=" + std::to_string(shard.id.value);
}

}  // namespace

std::string entity_name(const EntityShard& shard, const Cell& cell) {
  return "entity '" + std::string(cell.id()) + "' of type " + shard.kind.info->name;
}

void MoveFaults::refuse(const EntityShard& shard, std::string_view why) {
  context_.count(Count::moves_refused);
  add(shard, true, why);
  context_.listener->log(LogLevel::error, "move.refused",
                         shard_fields(shard) + " reason=" + recent_.back().text);
}

void MoveFaults::lose_unsaved(const EntityShard& shard, const Cell& cell, std::string_view error) {
  context_.count(Count::states_lost);
  context_.listener->log(LogLevel::error, "entity.save_failed",
                         describe(shard, cell) + " error=" + std::string(error));
  note_loss(shard, entity_name(shard, cell) + " lost its state: " + std::string(error));
}

void MoveFaults::strand(const EntityShard& shard) {
  const EntityKind& kind = shard.kind;
  if (kind.durable != nullptr || (kind.local != nullptr && !kind.local->definition.saves)) return;
  std::size_t count = 0;
  std::string ids;
  for (const Cell::Owner& cell : shard.cells) {
    const bool arrived = cell->work != nullptr && cell->work->state.arrived();
    if (cell->phase() == core::Phase::inactive && !arrived) continue;
    if (count > 0 && count <= kNamedMax) ids += ',';
    if (count <= kNamedMax) ids += count < kNamedMax ? cell->id() : "...";
    ++count;
  }
  if (count == 0) return;
  context_.listener->log(LogLevel::error, "entity.stranded",
                         shard_fields(shard) + " entities=" + std::to_string(count) + " ids=" +
                             ids + " reason=their state had not moved by the deadline; raise it");
  note_loss(shard, "entities " + ids + " of type " + kind.info->name + " lost their state");
}

std::string MoveFaults::losses_after(std::uint64_t serial) const {
  std::string text;
  std::size_t count = 0;
  for (const MoveFault& fault : recent_) {
    if (fault.serial <= serial || fault.refused || ++count > kNamedMax) continue;
    text.append(text.empty() ? "" : "; ").append(fault.text);
  }
  return count > kNamedMax ? text + "; the log names more" : text;
}

void MoveFaults::add(const EntityShard& shard, bool refused, std::string_view text) {
  if (recent_.size() == kFaultsMax) recent_.pop_front();
  std::string scratch;
  recent_.push_back({++serial_,
                     {shard.kind.info->name, shard.id},
                     refused,
                     std::string(wire::clean_text(text, scratch))});
}

}  // namespace shardbus::runtime

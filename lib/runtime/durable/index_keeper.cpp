#include "runtime/durable/index_keeper.hpp"

namespace shardbus::runtime {

const ViewIndexes& IndexKeeper::of(const TypeInfo& type) {
  Known& known = known_[type.index];
  if (store_ == nullptr || known.generation == type.releases->generation()) return known.indexes;
  const release::History& history = type.releases->history();
  known.generation = type.releases->generation();
  known.indexes = ViewIndexes(context_.config.cluster, type.name, history);
  for (const release::Release& one : history.releases())
    known.ever_indexed |= !one.description->indexes.empty();
  return known.indexes;
}

void IndexKeeper::look() {
  constexpr Duration kIndexLookInterval = milliseconds(250);
  next_look_ = context_.now + kIndexLookInterval;
  bool any = false;
  for (std::uint32_t index = 0; index < catalog_.size(); ++index) {
    of(catalog_.at(index));
    any |= known_[index].ever_indexed;
  }
  if (!any) return;
  std::vector<bool> leased(catalog_.size());
  for (const DurableShard& shard : table_.shards()) {
    if (shard.serves()) leased[shard.entities.kind.info->index] = true;
  }
  auto wanted = std::make_shared<IndexesByType>();
  for (const auto& [index, known] : known_) {
    const TypeInfo& type = catalog_.at(index);
    // Only a stored history is the same for all nodes that have its revision.
    const bool is_stored = type.releases->is_current() && !type.releases->has_unstored();
    if (known.ever_indexed && leased[index] && is_stored)
      (*wanted)[type.name] = {type.releases->revision(), known.indexes.wanted()};
  }
  store_->keep_indexes(wanted);
}

}  // namespace shardbus::runtime

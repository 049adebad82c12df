#include "runtime/subscriptions/parts.hpp"

namespace shardbus::subscription {

std::vector<DurableShard*> Parts::served_shards(const std::string& type) const {
  std::vector<DurableShard*> shards;
  const runtime::TypeInfo* const info = catalog.find(type);
  if (info == nullptr) return shards;
  for (const auto& shard : entities.table.kind(*info).shards) {
    if (shard != nullptr && shard->durable != nullptr && shard->durable->serves())
      shards.push_back(shard->durable);
  }
  return shards;
}

std::vector<DurableShard*> Parts::source_shards(const std::string& type) const {
  const runtime::TypeInfo* const info = catalog.find(type);
  if (info == nullptr || entities.table.kind(*info).behaviour.persistence != Persistence::events)
    return {};
  return served_shards(type);
}

DurableShard* Parts::served(const runtime::TypeInfo& type, ShardId shard) const {
  const auto& shards = entities.table.kind(type).shards;
  if (shard.value >= shards.size() || shards[shard.value] == nullptr) return nullptr;
  DurableShard* const durable = shards[shard.value]->durable;
  return durable != nullptr && durable->serves() ? durable : nullptr;
}

const DurableShard* Parts::first_shard(const std::string& type) const {
  const runtime::TypeInfo* const info = catalog.find(type);
  return info == nullptr ? nullptr : served(*info, ShardId{0});
}

void Parts::ask_members(std::string_view method, std::string_view payload,
                        const std::function<void(const std::string&, const ReplyView&)>& each,
                        const std::function<void()>& done) const {
  constexpr milliseconds kPatience{2000};
  std::set<std::string> names{context.config.self.name};
  for (const NodeInfo& peer : links.nodes()) names.insert(peer.name);
  const auto left = std::make_shared<std::size_t>(names.size());
  for (const std::string& name : names) {
    ask({"$node", name, method, payload}, kPatience,
        [each, done, left, name](const ReplyView& reply) {
          each(name, reply);
          if (--*left == 0) done();
        });
  }
}

std::size_t Parts::window() const {
  constexpr std::size_t kShare = 8, kMost = 8192;
  const std::size_t room = std::min(context.config.buffered_messages, context.config.pending_asks);
  return std::clamp<std::size_t>(room / kShare, 1, kMost);
}

EntityPositions& EntityPositions::of(Record& record) {
  if (record.positions == nullptr) record.positions = std::make_unique<EntityPositions>();
  return static_cast<EntityPositions&>(*record.positions);
}

EntityPositions::Marked* EntityPositions::find(Record& record, std::string_view receiver) {
  if (record.positions == nullptr) return nullptr;
  for (Marked& one : of(record).marks) {
    if (one.mark.receiver == receiver) return &one;
  }
  return nullptr;
}

bool EntityPositions::is_sending() const {
  return std::ranges::any_of(marks, [](const Marked& one) { return one.lane != nullptr; });
}

}  // namespace shardbus::subscription

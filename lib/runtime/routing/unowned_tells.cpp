#include "runtime/routing/unowned_tells.hpp"

#include <set>

namespace shardbus::runtime {
namespace {

constexpr std::string_view kLostOwner = "its shard lost its owner before it started";

}  // namespace

bool UnownedTells::is_routed_here(const Letter& tell) const {
  return tell.kept.sender() == context_.self().value || links_.size() == 0;
}

std::vector<std::string> UnownedTells::types_to_keep() {
  const auto needs_mailbox = [this](const Letter& one) {
    return one.is_durable_tell() && !is_routed_here(one);
  };
  std::set<std::string> names;
  for (const std::unique_ptr<Work>& work : entities_.table.works()) {
    if (work->cell == nullptr) continue;
    const TypeInfo& type = *work->shard->kind.info;
    if (!names.contains(type.name) && work->mailbox.find(needs_mailbox) != nullptr)
      names.insert(type.name);
  }
  for (Type& type : shards_.types()) {
    TypeInfo& info = *type.info;
    info.kept_for_tells = names.contains(type.name) && !info.hosted() && !info.announced;
  }
  return {names.begin(), names.end()};
}

void UnownedTells::rescue(EntityShard& shard, bool fenced) {
  std::vector<std::string> own;
  for (Letters tells = entities_.moves.take_durable_tells(shard); !tells.empty();) {
    std::unique_ptr<Letter> tell = tells.pop();
    if (!fenced && is_routed_here(*tell)) {
      own.push_back(tell->kept.parked(shard.kind.info->name).envelope);
    } else {
      entities_.calls.interrupted().add(tell->copy(), kLostOwner);
    }
    entities_.table.recycle(std::move(tell));
  }
  held_.put_back(own);
}

// The notice of a dead letter is not rescued in turn, because a stale route would return it at
// once.
bool UnownedTells::rescue(const Type& type, const wire::Message& late) {
  if (late.kind != wire::Kind::tell || !type.info->was_durable || late.method.starts_with('$'))
    return false;
  entities_.calls.interrupted().add(
      owned_message({type.name, late.id, late.method, late.payload, late.headers}), kLostOwner);
  return true;
}

}  // namespace shardbus::runtime

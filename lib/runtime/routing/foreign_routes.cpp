#include "runtime/routing/foreign_routes.hpp"

#include <algorithm>

namespace shardbus::runtime {

std::vector<ForeignRoutes::Route> ForeignRoutes::overdue() {
  std::vector<Route> routes;
  if (context_.now < next_look_) return routes;
  next_look_ = context_.now + std::chrono::seconds(1);
  const auto before = std::exchange(seen_, {});
  const TableVersion& version = shards_.table().version;
  for (const TypeTable& rows : shards_.table().types) {
    Type* const type = shards_.find_type(rows.name);
    if (type == nullptr || type->shard_count != rows.shard_count) continue;
    const auto slots = std::min<std::size_t>(rows.entries.size(), type->slots());
    for (std::uint32_t i = 0; i < slots; ++i) {
      const TableEntry& listed = rows.entries[i];
      const core::Route& route = type->shards[i].route;
      const Generation known = route.generation();
      const bool own = known.term == version.term && known.claimant == version.claimant;
      if (own || known <= listed.generation) continue;
      // An owner that has seen the newer generation on our messages would refuse the older one.
      if (reaches(route.owner()) || !reaches(listed.owner)) continue;
      const auto seen = before.find({type->index, ShardId{i}});
      if (seen != before.end() && seen->second == known) {
        routes.push_back({type, ShardId{i}, listed});
      } else {
        seen_[{type->index, ShardId{i}}] = known;
      }
    }
  }
  return routes;
}

}  // namespace shardbus::runtime

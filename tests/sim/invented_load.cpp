#include "sim/invented_load.hpp"

#include <map>

#include "base/hash.hpp"
#include "base/model/table.hpp"
#include "sim/books.hpp"

namespace shardbus::sim {

BusyReport invent_load(const World& world, Node& node) {
  constexpr std::uint64_t kMicros = 30'000;
  const WorldConfig& config = world.config();
  const auto phase =
      static_cast<std::uint64_t>(world.now().time_since_epoch() / std::chrono::seconds(4));
  Random random(config.seed * 1000 + phase);
  BusyReport report;
  for (std::size_t index = 0; index < config.types.size() && !world.workload().quieted(); ++index) {
    const bool idle = random.chance(0.25);
    const bool names_keys = random.chance(0.5);
    const std::uint64_t hot = index + config.types.size() * random.below(2);
    const TypeTable* const rows = find_type(node.control().table(), config.types[index].name);
    if (idle || rows == nullptr) continue;
    std::map<ShardId, ShardBusy> shards;
    for (std::size_t entity = index; entity < config.workload.entities;
         entity += config.types.size()) {
      const std::string id =
          config.durable ? Books::id_of(entity)
                         : std::string(world.workload().id(static_cast<std::uint32_t>(entity)));
      const ShardId shard = leaf_of(rows->map.cuts, shard_of(id, rows->shard_count), id);
      if (rows->entries.at(shard.value).owner != node.info.key) continue;
      ShardBusy& line = shards[shard];
      line.shard = shard.value;
      line.micros += entity == hot ? 30 * kMicros : kMicros;
      if (entity != hot || !names_keys) continue;
      line.key = id;
      line.key_permille = 900;
    }
    report.types.push_back({rows->name, {}});
    for (const auto& [shard, line] : shards) report.types.back().shards.push_back(line);
  }
  return report;
}

}  // namespace shardbus::sim

#include "sim/process.hpp"

#include "sim/workload.hpp"

namespace shardbus::sim {

Process::Process(runtime::DataConfig data_config, SimWire& wire, ProcessOptions options)
    : notes(std::move(options.log), std::move(options.awake)),
      pool(options.length
               ? std::make_unique<SimPool>(std::move(options.later), std::move(options.length))
               : nullptr),
      data(std::move(data_config), wire, notes, messenger, pool.get()) {
  messenger->plane = &data;
}

Process::~Process() {
  messenger->plane = nullptr;  // ports of entities that end now answer nobody
  data.end_entities();
}

const core::Region& Process::region(const ShardName& shard) {
  return data.parts().shards.find_type(shard.type)->shards[shard.shard.value].region;
}

ShardName Process::shard_of(const Workload& workload, std::uint32_t entity) {
  ShardName shard = workload.shard(entity);
  if (const runtime::Type* type = data.parts().shards.find_type(shard.type))
    shard.shard = type->info->shard_of(workload.id(entity));
  return shard;
}

std::string Process::state_text() {
  std::string out = "  data";
  for (const runtime::Type& type : data.parts().shards.types()) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      const runtime::Shard& shard = type.shards[i];
      const bool dull =
          shard.region.state() == RegionState::none && shard.route.may_send() && shard.held.empty();
      if (dull) continue;
      out += "\n    " + type.name + ":" + std::to_string(i) + " " + shard.region.state_text() +
             " via n" + std::to_string(shard.route.via().value) + " fence " +
             std::to_string(shard.route.fence_id()) + " waiting " +
             std::to_string(shard.held.size());
    }
  }
  return out + "\n";
}

}  // namespace shardbus::sim

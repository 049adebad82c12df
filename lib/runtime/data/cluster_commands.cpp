#include "runtime/data/cluster_commands.hpp"

namespace shardbus::runtime {

// They attached before the cluster's settings were known here; their next HELLO is told why not.
void ClusterCommands::dismiss_workers(const TypeInfo& type, const std::string& why) {
  for (const Worker* worker : parts_.remote.workers().hosts_of(type))
    parts_.front.dismiss(worker->session, why);
}

void ClusterCommands::set_known_types(std::vector<HostedType> types) {
  for (const auto& [type, why] : parts_.catalog.set_known_types(std::move(types)))
    dismiss_workers(*type, why);
}

void ClusterCommands::on_table(const AllocationTable& table) {
  for (const TypeTable& rows : table.types) {
    const TypeInfo* const type = parts_.catalog.find(rows.name);
    if (type == nullptr || type->shard_count == rows.shard_count) continue;
    dismiss_workers(*type, "the cluster has " + std::to_string(rows.shard_count) + " shards of '" +
                               rows.name + "'");
  }
  parts_.topology.on_table(table);
  parts_.remote.balancer().set_suspended(table.orders.suspended);
  for (const Type& type : parts_.shards.types())
    parts_.partition_commands.dismiss_old_workers(*type.info);
}

void ClusterCommands::on_region_command(NodeKey from, const ControlMessage& command) {
  if (const auto* partition = std::get_if<PartitionCommand>(&command)) {
    if (!parts_.abandoned) parts_.partition_commands.on_command(*partition);
    return;
  }
  const auto* request = std::get_if<ReportRequest>(&command);
  if (request == nullptr || parts_.partition_owner.settle_for(request->term))
    parts_.regions.on_region_command(from, command);
}

void ClusterCommands::name_stranded() {
  for (const EntityShard* const shard : parts_.entities.table.shards()) {
    if (shard->mode != EntityShard::Mode::arriving) parts_.entities.faults.strand(*shard);
  }
}

void ClusterCommands::set_strict_until(Time until) {
  parts_.context.strict_right->set(until);
  parts_.entities.table.unpause(Pause::no_lease);
}

}  // namespace shardbus::runtime

#include "runtime/data/partition_commands.hpp"

namespace shardbus::runtime {

void PartitionCommands::on_command(const PartitionCommand& command) {
  using Step = PartitionCommand::Step;
  if (command.ticket.term < parts_.shards.highest_term())
    return context_.count(Count::stale_messages);
  parts_.shards.note_term(command.ticket.term);
  Type* const type = parts_.router.add_type(command.type.type, command.type.shard_count);
  if (type == nullptr || type->shard_count != command.type.shard_count) {
    // It neither routes nor runs this type, so the change need not wait for it.
    const TypeMap name{command.type.type, command.type.shard_count};
    return context_.listener->on_control(context_.self(),
                                         PartitionAnswer{command.ticket, context_.self(), name});
  }
  if (command.step == Step::change)
    return parts_.owner.on_command(*type, command, objection(*type->info));
  parts_.owner.adopt(*type, command.type.map);
  dismiss_old_workers(*type->info);
  std::string why = command.step == Step::prepare ? objection(*type->info) : "";
  if (!why.empty()) return parts_.routes.answer(*type, command.ticket, std::move(why));
  parts_.routes.on_command(*type, command);
}

std::string PartitionCommands::objection(const TypeInfo& type) {
  const std::string node = "node '" + context_.config.self.name + "'";
  if (type.partitioner != nullptr) return node + " has a custom partitioner for " + type.name;
  for (const Worker* const worker : parts_.workers.hosts_of(type)) {
    if (!worker->lifecycle)
      return "worker '" + worker->label + "' of " + node +
             " lacks the lifecycle feature; upgrade it";
  }
  return {};
}

void PartitionCommands::dismiss_old_workers(const TypeInfo& type) {
  if (type.map().cuts.empty()) return;
  for (Worker* const worker : parts_.workers.hosts_of(type)) {
    if (!worker->lifecycle) parts_.workers.retire(*worker);
  }
}

}  // namespace shardbus::runtime

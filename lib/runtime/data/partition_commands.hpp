// Checks the coordinator's commands about partition maps, and passes each to its part of routing.
#pragma once

#include "runtime/backends/worker_directory.hpp"
#include "runtime/routing/partition_owner.hpp"

namespace shardbus::runtime {

class PartitionCommands {
 public:
  struct Parts {
    ShardTable& shards;
    Router& router;
    PartitionRoutes& routes;
    PartitionOwner& owner;
    WorkerDirectory& workers;
  };
  PartitionCommands(DataContext& context, Parts parts) : context_(context), parts_(parts) {}

  void on_command(const PartitionCommand& command);
  // Workers of protocol 1.0 hash ids themselves, so they cannot host a type that is split. They
  // return their states, and their next HELLO is told why.
  void dismiss_old_workers(const TypeInfo& type);

 private:
  [[nodiscard]] std::string objection(const TypeInfo& type);

  DataContext& context_;
  Parts parts_;
};

}  // namespace shardbus::runtime

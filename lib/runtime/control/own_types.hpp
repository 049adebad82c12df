// Which types a node announces: none that members lack the features for, and none that other
// members can host while it is on probation or cut off from their database.
#pragma once

#include <string>
#include <vector>

#include "core/placement/store_outage.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/roster.hpp"
#include "runtime/control/server_check.hpp"
#include "runtime/control/table_replica.hpp"

namespace shardbus::control {

class OwnTypes {
 public:
  OwnTypes(ControlContext& context, Outbox& outbox, const Directory& directory,
           const Roster& roster, const Liveness& liveness, const TableReplica& replica,
           const ServerCheck& servers);

  void offer(std::vector<HostedType> hosts);
  void review();

  [[nodiscard]] const std::vector<HostedType>& announced() const { return hosts_; }
  [[nodiscard]] const std::string& withheld() const { return withheld_; }
  [[nodiscard]] const std::string& cut_off() const { return cut_off_; }
  [[nodiscard]] const ServerCheck& servers() const { return servers_; }

 private:
  void announce();
  bool yields_for_store(const HostedType& type);
  // Null unless that member could take the type's shards.
  [[nodiscard]] const HostedType* hosted_by(const Member& member, const HostedType& type) const;
  [[nodiscard]] bool left_to_others(const HostedType& type) const;
  [[nodiscard]] bool has_unique_release(const HostedType& type) const;
  [[nodiscard]] std::string why_withheld(const HostedType& type) const;

  ControlContext& context_;
  Outbox& outbox_;
  const Directory& directory_;
  const Roster& roster_;
  const Liveness& liveness_;
  const TableReplica& replica_;
  const ServerCheck& servers_;

  std::vector<HostedType> offered_;  // what this node could host, by name
  std::vector<HostedType> hosts_;    // those of them that it announces
  std::string withheld_;             // why one is not announced; empty: all are
  std::string cut_off_;              // why one is left to hosts that reach its database
  std::map<std::string, placement::StoreOutage> outages_;  // by type
  bool on_probation_ = false;                              // some are left to other hosts for now
  bool awaits_proof_ = false;                              // some wait for the ServerCheck
};

}  // namespace shardbus::control

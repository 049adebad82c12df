// How this node gets into a cluster: it finds the coordinator through a seed, and asks until it
// sees itself in the member set.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/gossip.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/own_types.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

class Applicant {
 public:
  Applicant(ControlContext& context, Outbox& outbox, Directory& directory, Roster& roster,
            const OwnTypes& own_types, Gossip& gossip);

  // Whom it needs connections to.
  [[nodiscard]] KeySet contacts() const;
  [[nodiscard]] Time next_deadline() const;
  void on_seed(const NodeInfo& contact, const std::string& cluster, std::uint64_t cluster_id);
  void learn_contact(const Digest& digest);
  void ask();
  void on_refusal(const JoinRefused& refusal);

  [[nodiscard]] NodeKey coordinator() const { return join_coordinator_; }

 private:
  ControlContext& context_;
  Outbox& outbox_;
  Directory& directory_;
  Roster& roster_;
  const OwnTypes& own_types_;
  Gossip& gossip_;

  std::uint64_t join_cluster_id_ = 0;  // of the cluster that this node asks
  std::vector<NodeInfo> contacts_;
  NodeKey join_coordinator_;
  Time join_heard_{};
  Time join_at_{};
};

}  // namespace shardbus::control

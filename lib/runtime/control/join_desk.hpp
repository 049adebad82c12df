// Answers the nodes that ask to join, and keeps those that wait to be let in.
#pragma once

#include <map>
#include <vector>

#include "runtime/control/control_context.hpp"
#include "runtime/control/deaths.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/gossip.hpp"
#include "runtime/control/join_check.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

class JoinDesk {
 public:
  JoinDesk(ControlContext& context, Outbox& outbox, Directory& directory, const Roster& roster,
           const Leadership& leadership, Gossip& gossip, Deaths& deaths,
           const JoinCheck& join_check);

  void on_request(NodeKey from, const JoinRequest& request);
  void forget_joiners();
  [[nodiscard]] std::vector<NodeInfo> joiners() const;

  [[nodiscard]] bool waits(NodeKey node) const { return joiners_.contains(node); }

 private:
  void refuse(const JoinRequest& request, JoinRefused refusal);

  ControlContext& context_;
  Outbox& outbox_;
  Directory& directory_;
  const Roster& roster_;
  const Leadership& leadership_;
  Gossip& gossip_;
  Deaths& deaths_;
  const JoinCheck& join_check_;

  struct Joiner {
    JoinRequest request;
    Time asked{};
  };

  std::map<NodeKey, Joiner> joiners_;
  std::vector<NodeKey> joiner_order_;
};

}  // namespace shardbus::control

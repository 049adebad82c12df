// Checks who speaks in a digest, and passes what it says to the parts that it concerns.
#pragma once

#include "runtime/control/applicant.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/deaths.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/gossip.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/member_changes.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/roster.hpp"
#include "runtime/control/table_replica.hpp"

namespace shardbus::control {

class DigestIntake {
 public:
  DigestIntake(ControlContext& context, Outbox& outbox, Directory& directory, Roster& roster,
               Liveness& liveness, Leadership& leadership, TableReplica& replica, Gossip& gossip,
               Applicant& applicant, Deaths& deaths, MemberChanges& changes);

  void accept(const Digest& digest);
  void on_linked(NodeKey from, const Digest& digest);
  void on_linked_after_stop(NodeKey from, const Digest& digest);

 private:
  [[nodiscard]] bool has_missed_admission(const Digest& digest) const;
  void note_peer(const Digest& digest);
  bool known_cluster(const Digest& digest);
  bool check_identity(const Digest& digest);
  bool reject_minority(const Digest& digest);
  void miss_set(const Digest& digest);

  ControlContext& context_;
  Outbox& outbox_;
  Directory& directory_;
  Roster& roster_;
  Liveness& liveness_;
  Leadership& leadership_;
  TableReplica& replica_;
  Gossip& gossip_;
  Applicant& applicant_;
  Deaths& deaths_;
  MemberChanges& changes_;
};

}  // namespace shardbus::control

// The parts of one control plane. Each uses only those declared before it, so there are no cycles.
#pragma once

#include <utility>

#include "runtime/control/allocator.hpp"
#include "runtime/control/applicant.hpp"
#include "runtime/control/connections.hpp"
#include "runtime/control/deaths.hpp"
#include "runtime/control/departure.hpp"
#include "runtime/control/digest_intake.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/gossip.hpp"
#include "runtime/control/join_check.hpp"
#include "runtime/control/join_desk.hpp"
#include "runtime/control/known_types.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/load_reports.hpp"
#include "runtime/control/member_changes.hpp"
#include "runtime/control/overlaps.hpp"
#include "runtime/control/own_types.hpp"
#include "runtime/control/quiescence.hpp"
#include "runtime/control/resolver.hpp"
#include "runtime/control/roster.hpp"
#include "runtime/control/strict_guard.hpp"
#include "runtime/control/table_replica.hpp"

namespace shardbus::control {

struct Parts {
  Parts(Time now, ControlConfig config) : context(now, std::move(config)) {}
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;

  // Begins every input, so that an own pause is noticed before what ends it. False: stopped.
  bool enter(Time now);
  // Lets the parts decide on everything that was heard, and say what follows.
  void conclude();

  ControlContext context;
  Outbox outbox;
  Directory directory{context, outbox};
  Roster roster{context, directory};
  Liveness liveness{context, outbox, roster};
  Leadership leadership{context, outbox, roster, liveness};
  TableReplica replica{context, outbox, directory, roster, liveness, leadership};
  ServerCheck servers{context, outbox, directory, roster, liveness};
  OwnTypes own_types{context, outbox, directory, roster, liveness, replica, servers};
  KnownTypes known{context, outbox, directory, roster, own_types};
  Overlaps overlaps{context, outbox, liveness, replica, known};
  Quiescence quiescence{context, outbox, directory, roster, liveness, leadership, own_types};
  Gossip gossip{context,    outbox,  directory, roster,    liveness,
                leadership, replica, own_types, quiescence};
  Applicant applicant{context, outbox, directory, roster, own_types, gossip};
  Connections connections{context, outbox, directory, roster, liveness};
  Deaths deaths{context, outbox, directory, roster, liveness, replica, gossip, connections};
  JoinCheck join_check{context, roster, liveness, replica, known, connections};
  JoinDesk desk{context, outbox, directory, roster, leadership, gossip, deaths, join_check};
  Resolver resolver{context, outbox, directory, roster, liveness, leadership, overlaps};
  StrictGuard strict{context, outbox, roster, liveness, leadership, known, resolver};
  Allocator allocator{context,    outbox,  directory, roster, liveness,
                      leadership, replica, own_types, known,  strict};
  LoadReports loads{context, directory, roster, leadership, known, gossip, allocator};
  Departure departure{context,    outbox,  directory, roster,   liveness,
                      leadership, replica, own_types, overlaps, gossip};
  MemberChanges changes{context,  outbox, directory,   roster, liveness, leadership, replica,
                        overlaps, gossip, connections, desk,   resolver, strict,     allocator};
  DigestIntake intake{context, outbox, directory, roster, liveness, leadership,
                      replica, gossip, applicant, deaths, changes};

 private:
  void settle();
};

}  // namespace shardbus::control

// The entity runtime of one node: its parts, each of which uses only those above it.
//
// While any part works, `DataContext::in_user_code` is set. A message sent by application code is
// then only queued, so no handler starts and no cell is removed underneath the caller.
#pragma once

#include <memory>

#include "runtime/entity/admission.hpp"
#include "runtime/entity/busy_meter.hpp"
#include "runtime/entity/memory_eviction.hpp"
#include "runtime/entity/shard_moves.hpp"
#include "runtime/entity/watchdog.hpp"

namespace shardbus::runtime {

struct EntityRuntime {
  EntityRuntime(DataContext& data, AskTable& asks, std::weak_ptr<NodeMessenger> node, bool pooled)
      : context(data),
        calls(data, asks),
        table(data, outputs, std::move(node), pooled),
        eviction(data, table, activations, asks),
        deadlines(data, asks, calls.kept_ports()),
        traffic(data, table, asks),
        replies(table, asks),
        cycles(data, asks, table, turns),
        admission(data, {asks, table, scheduler, cycles, traffic, tracer, shedder}) {}

  // This process runs the type from now on.
  void host(const TypeInfo& type, EntityType definition);
  // Starts an entity of an owned shard. False: it is active or about to be, or the shard drains.
  bool keep_alive(EntityShard& shard, std::string_view id);
  // Gives an active durable entity a turn that only saves it.
  void request_save(EntityShard& shard, const Cell& cell);
  // Has the scheduler look at every busy entity of the shard again.
  void reschedule(EntityShard& shard);
  void fire_timers();
  // Destroys the entities and the gates, which keep the node alive.
  void shut_down();

  DataContext& context;
  Calls calls;
  Outputs outputs{context, calls};
  EntityTable table;
  Activations activations{context, table};
  MemoryEviction eviction;
  MoveFaults faults{context};
  DrainDeadlines deadlines;
  TrafficMeter traffic;
  BusyMeter busy{table};
  Tracer tracer{context};
  Dispatcher dispatcher{context, table};
  LoadShedder shedder{context, table, dispatcher};
  ReplyGate replies;
  Turns turns{context,
              {table, activations, calls, outputs, faults, traffic, tracer, dispatcher, shedder}};
  Scheduler scheduler{context,
                      {table, activations, calls, turns, traffic, dispatcher, shedder, replies}};
  CallCycles cycles;
  Admission admission;
  ShardMoves moves{context,
                   {table, activations, turns, scheduler, outputs, faults, deadlines, calls}};
  Watchdog watchdog{context, {table, activations, turns, cycles, moves, dispatcher, shedder}};
};

}  // namespace shardbus::runtime

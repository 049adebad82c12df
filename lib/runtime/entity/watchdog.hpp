// Looks at busy entities from time to time, so that no message needs a timer of its own: expires
// queued messages, logs slow handlers, ends backoffs and starts deadlock probes.
#pragma once

#include "runtime/entity/call_cycles.hpp"
#include "runtime/entity/shard_moves.hpp"

namespace shardbus::runtime {

class Watchdog {
 public:
  Watchdog(DataContext& context, EntityTable& table, Activations& activations, Turns& turns,
           CallCycles& cycles, ShardMoves& moves)
      : context_(context),
        table_(table),
        activations_(activations),
        turns_(turns),
        cycles_(cycles),
        moves_(moves) {}

  void sweep();
  // From now on, messages without a host wait to move with their shard.
  void begin_leave() { leaving_ = true; }

 private:
  void check_turns(Work& work);
  void bound_stop(Work& work);
  void expire_unleased(Work& work);
  void expire_stalled(Work& work, Pause why);
  [[nodiscard]] Time give_up_time(const Letter& letter, const EntityShard& shard) const;

  DataContext& context_;
  EntityTable& table_;
  Activations& activations_;
  Turns& turns_;
  CallCycles& cycles_;
  ShardMoves& moves_;
  bool leaving_ = false;
  bool emptied_ = false;
};

}  // namespace shardbus::runtime

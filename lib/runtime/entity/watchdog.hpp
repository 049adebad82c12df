// Looks at busy entities from time to time, so that no message needs a timer of its own: expires
// queued messages, logs slow handlers, ends backoffs and starts deadlock probes.
#pragma once

#include "runtime/entity/call_cycles.hpp"
#include "runtime/entity/shard_moves.hpp"

namespace shardbus::runtime {

class Watchdog {
 public:
  struct Parts {
    EntityTable& table;
    Activations& activations;
    Turns& turns;
    CallCycles& cycles;
    ShardMoves& moves;
    Dispatcher& dispatcher;
    LoadShedder& shedder;
  };
  Watchdog(DataContext& context, Parts parts)
      : context_(context),
        table_(parts.table),
        activations_(parts.activations),
        turns_(parts.turns),
        cycles_(parts.cycles),
        moves_(parts.moves),
        dispatcher_(parts.dispatcher),
        shedder_(parts.shedder) {}

  void sweep();
  // From now on, messages without a host wait to move with their shard.
  void begin_leave() { leaving_ = true; }
  [[nodiscard]] bool leaving() const { return leaving_; }
  // While another member leaves, its workers may be about to attach here.
  void set_peer_leaves(bool leaves) { peer_leaves_ = leaves; }
  [[nodiscard]] bool peer_leaves() const { return peer_leaves_; }

 private:
  void skip_late_asks(Work& work);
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
  Dispatcher& dispatcher_;
  LoadShedder& shedder_;
  bool leaving_ = false;
  bool peer_leaves_ = false;
  bool emptied_ = false;
};

}  // namespace shardbus::runtime

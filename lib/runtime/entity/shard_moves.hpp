// Takes whole shards in and out of service. A draining shard starts no further messages, and each
// entity is deactivated as soon as it is idle, so a stuck one affects no other.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "runtime/entity/drain_deadlines.hpp"
#include "runtime/entity/lost_states.hpp"
#include "runtime/entity/scheduler.hpp"

namespace shardbus::runtime {

// Everything that moves to the next owner.
struct StoppedShard {
  const TypeInfo* type = nullptr;
  ShardId id;
  std::vector<core::SavedEntity> states{};  // timers and operations come first
  std::vector<core::Parked> unstarted{};
  bool stays = false;  // nothing moves: its entities are serving again
};

enum class Clearance : std::uint8_t { wait, go, stay };

class ShardMoves {
 public:
  struct Parts {
    EntityTable& table;
    Activations& activations;
    Turns& turns;
    Scheduler& scheduler;
    Outputs& outputs;
    MoveFaults& faults;
    DrainDeadlines& deadlines;
    Calls& calls;
  };
  ShardMoves(DataContext& context, Parts parts)
      : context_(context), parts_(parts), lost_(context) {}

  void drain(EntityShard& shard, EntityShard::Mode mode);
  // Decides about a moving shard. It may go only if it has `stopped`: no entity is active.
  using Clear = std::function<Clearance(EntityShard& shard, bool stopped)>;
  // Finishes drains that are complete, and returns the next shard whose move is decided.
  std::optional<StoppedShard> take_stopped(const Clear& clear);
  [[nodiscard]] const std::vector<EntityShard*>& draining() const { return draining_; }
  [[nodiscard]] bool any_draining() const { return !draining_.empty(); }
  void restore(EntityShard& shard, core::SavedEntity saved);
  void restore(EntityShard& shard, ShardRecords records);

  // --- for moving shards that `clear` keeps waiting, because their ids go to another shard ---
  static bool has_stopped(const EntityShard& shard) {
    return shard.active == 0 && shard.turns == 0 && !shard.releasing;
  }
  // False: the next owner could not start at once, or would miss something.
  bool leave_stores(EntityShard& shard);
  // No application code runs once the first of them is empty.
  std::vector<StoppedShard> take_together(const std::vector<EntityShard*>& shards);
  // Its entities serve again.
  void call_off(EntityShard& shard);

  // Starts to load states for a shard that this node is about to own. `adopt` or `turn_away`
  // follow.
  void receive(EntityShard& shard, std::vector<core::SavedEntity> states);
  void adopt(EntityShard& shard);
  void turn_away(EntityShard& shard);

  // The queued messages for which Letter::is_durable_tell holds, in order for each entity.
  Letters take_durable_tells(EntityShard& shard);
  // The shard has another owner already (`fenced`), or none.
  void drop(EntityShard& shard, bool fenced);
  // The entity's worker is gone. Queued messages and a saved state stay.
  void host_lost(EntityShard& shard, Cell& cell, std::string_view why, LostHost host);
  // Discards the active entities of a durable shard, and fences their output. Queued messages stay.
  void interrupt(EntityShard& shard, std::string_view why);
  // Likewise, but its queued messages fail and its lease is released. A drain goes on.
  void discard_contents(EntityShard& shard, std::string_view why);
  // Ends an activation without waiting for its code. The rest of its shard goes on serving.
  void force(Work& work, StopReason reason);
  // Ends every shard at once.
  void drop_all(std::string_view why);
  // The node has left: counts the states that nobody took, and runs the hooks of this process.
  void give_up_states();
  // Those of workers follow later, since a deactivation ends the work that answers kept ports.
  // So do those of entities that other hooks have activated. False: none was left to start.
  bool start_last_hooks();
  [[nodiscard]] bool owes_last_hooks() const;
  // Those two need this first, or `give_up_states`.
  void expect_last_hooks();
  // Counts the states that those hooks have saved as lost.
  void end_last_hooks();

  // Ends drains that make no progress.
  void tick();
  [[nodiscard]] Time next_deadline() const;
  [[nodiscard]] LostStates& lost() { return lost_; }

 private:
  void cancel_unstarted(EntityShard& shard);
  void force(EntityShard& shard);
  void discard(EntityShard& shard, Cell& cell, std::string_view why,
               std::optional<StopReason> reason = std::nullopt, LostHost host = {});
  void discard_all(EntityShard& shard, Backend::Ending ending, std::string_view why);
  void discard_entities(EntityShard& shard, std::string_view why);
  void close(EntityShard& shard);
  void count_cut_asks(const EntityShard& shard, Letters& letters);
  void count_started_asks(EntityShard& shard);
  void refuse_queued(EntityShard& shard, std::string_view why);
  void lose_saved(EntityShard& shard);
  void release_dormant(EntityShard& shard);
  void end_last_stay(EntityShard& shard);
  void resume(EntityShard& shard);
  void serve_again(EntityShard& shard);
  bool may_finish(EntityShard& shard, bool stopped, Clearance clearance);
  StoppedShard vacate(EntityShard& shard);

  DataContext& context_;
  Parts parts_;
  LostStates lost_;
  std::vector<EntityShard*> draining_;
  int hook_rounds_ = 0;
};

}  // namespace shardbus::runtime

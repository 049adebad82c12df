// Chooses the next turn of each ready entity. Entities get one turn each, in rotation.
#pragma once

#include "runtime/entity/turns.hpp"

namespace shardbus::runtime {

class Scheduler {
 public:
  Scheduler(DataContext& context, EntityTable& table, Activations& activations, Calls& calls,
            Turns& turns, TrafficMeter& traffic)
      : context_(context),
        table_(table),
        activations_(activations),
        calls_(calls),
        turns_(turns),
        traffic_(traffic) {}

  // Whether a plain message for this entity, which has no turn in progress, needs none either.
  [[nodiscard]] bool may_call(const EntityShard& shard, const Cell& cell) const {
    return shard.direct && (cell.phase() == core::Phase::active || !shard.kind.starts_in_turn) &&
           (!shard.strict || context_.strict_right->holds());
  }
  // Runs the handler on the borrowed message. The caller sets `in_user_code`.
  // `queued`: when the message reached this node.
  void call(EntityShard& shard, Cell& cell, std::uint64_t sender, const wire::Message& message,
            const Time& queued) {
    if (shard.kind.timings.due()) [[unlikely]]
      return call_timed(shard, cell, sender, message, queued);
    run_handler(shard, cell, sender, message);
  }

  // Takes up to `budget` steps, and counts it down.
  void run(std::size_t& budget);
  // Takes one step for the shard's first ready entity. The caller sets `in_user_code`.
  void step(EntityShard& shard);

 private:
  void run_handler(EntityShard& shard, Cell& cell, std::uint64_t sender,
                   const wire::Message& message);
  void call_timed(EntityShard& shard, Cell& cell, std::uint64_t sender,
                  const wire::Message& message, Time queued);
  void after_call(EntityShard& shard, Cell& cell, std::string_view method,
                  const std::string& failure, Time began);
  void advance(Work& work);
  void load(Work& work);
  void reload(Work& work);
  Letter* pick(Work& work);
  bool may_follow(Work& work, const Letter& letter);
  bool can_start(Work& work, const Letter* letter);
  bool is_prepared(Work& work, const Letter* letter);
  bool is_moot(Work& work, const Letter& letter);
  bool begin(Work& work, Letter& letter);
  bool take(Work& work, Letter& letter, Letters& into);
  void control(Work& work, Letter& letter);
  void invoke(Work& work, Letter& letter);
  void invoke_shared(Work& work, Letter& letter);
  void start(Work& work, Turn::Kind kind, Letters letters, StopReason reason = {});
  void use(EntityShard& shard, Cell& cell);

  DataContext& context_;
  EntityTable& table_;
  Activations& activations_;
  Calls& calls_;
  Turns& turns_;
  TrafficMeter& traffic_;
};

}  // namespace shardbus::runtime

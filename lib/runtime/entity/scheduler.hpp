// Chooses the next turn of each ready entity. Entities get one turn or run each, in rotation.
#pragma once

#include "runtime/entity/reply_gate.hpp"
#include "runtime/entity/turns.hpp"

namespace shardbus::runtime {

class Scheduler {
 public:
  struct Parts {
    EntityTable& table;
    Activations& activations;
    Calls& calls;
    Turns& turns;
    TrafficMeter& traffic;
    Dispatcher& dispatcher;
    LoadShedder& shedder;
    ReplyGate& replies;
  };
  Scheduler(DataContext& context, Parts parts)
      : context_(context),
        table_(parts.table),
        activations_(parts.activations),
        calls_(parts.calls),
        turns_(parts.turns),
        traffic_(parts.traffic),
        dispatcher_(parts.dispatcher),
        shedder_(parts.shedder),
        replies_(parts.replies) {}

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
  bool advance_once(Work& work);
  bool ends_unhandled(Work& work, Letter& letter);
  void activate(Work& work, Letter* cause);
  void load(Work& work);
  void reload(Work& work);
  bool stays_for_ports(Work& work);
  Letter* pick(Work& work);
  bool may_follow(Work& work, Letter& letter);
  bool can_start(Work& work, Letter* letter);
  bool is_prepared(Work& work, const Letter* letter);
  bool is_moot(Work& work, const Letter& letter);
  bool begin(Work& work, Letter& letter);
  bool take(Work& work, Letter& letter, Letters& into);
  void purge(Work& work, std::unique_ptr<Letter> letter);
  void control(Work& work, Letter& letter);
  bool invoke(Work& work, Letter& letter);
  void invoke_shared(Work& work, Letter& letter, Host& host);
  void launch(Work& work, const std::shared_ptr<Turn>& turn);
  void start(Work& work, Turn::Kind kind, Letters letters, StopReason reason = {});
  void use(EntityShard& shard, Cell& cell);

  DataContext& context_;
  EntityTable& table_;
  Activations& activations_;
  Calls& calls_;
  Turns& turns_;
  TrafficMeter& traffic_;
  Dispatcher& dispatcher_;
  LoadShedder& shedder_;
  ReplyGate& replies_;
};

}  // namespace shardbus::runtime

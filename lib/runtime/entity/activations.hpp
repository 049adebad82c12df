// Tracks which entities are active, and applies the policies that end an activation: idle timeout,
// eviction, supervision and the entity's own request. Timers end with it.
#pragma once

#include <string_view>
#include <vector>

#include "core/shard/timer_table.hpp"
#include "runtime/entity/entity_table.hpp"
#include "runtime/entity/failure_log.hpp"
#include "runtime/entity/reloads.hpp"

namespace shardbus::runtime {

class Activations {
 public:
  Activations(DataContext& context, EntityTable& table) : context_(context), table_(table) {}

  void configure(EntityKind& kind, Behaviour behaviour);

  void begin(EntityShard& shard, Cell& cell, core::Phase phase);
  // Without a reason, it failed to start or was abandoned; its timers then stay.
  void end(EntityShard& shard, Cell& cell, std::optional<StopReason> reason);
  // Destroys the object of a dormant entity, which must have no turn.
  static void drop_dormant(Work& work);
  // Does nothing unless the type is remembered.
  static void note(EntityShard& shard, const Cell& cell, RememberPort::Step step) {
    if (shard.kind.remember != nullptr) shard.kind.remember->on_step(shard, cell.id(), step);
  }
  // Counts a message for a type that passivates. Returns the entity that must make room, if any;
  // the caller advances it.
  [[nodiscard]] Work* use(EntityShard& shard, Cell& cell);

  // Timers that moved here win over those that the entity sets while it starts.
  void apply(EntityShard& shard, Cell& cell, Effect effect);
  // Even during a durable turn, which `apply` would add it to.
  void change_timer(EntityShard& shard, Cell& cell, Effect effect);
  void request_stop(EntityShard& shard, Cell& cell, StopReason reason);
  void handler_failed(EntityShard& shard, Cell& cell, std::string_view method,
                      std::string_view error);
  [[nodiscard]] const FailureLog& failures() const { return failures_; }
  [[nodiscard]] FailureLog& failures() { return failures_; }
  void log_slow(const EntityShard& shard, const Cell& cell, std::string_view method, Duration took);

  // Stops the entity unless it gets another message first. The caller advances it.
  Work& doom(EntityKind::Used used, StopReason reason);
  void expire_idle();
  [[nodiscard]] Time next_idle() const;

  [[nodiscard]] Reloads& reloads() { return reloads_; }
  [[nodiscard]] core::TimerTable& timers() { return timers_; }
  static constexpr std::size_t kTimerBytesMax = std::size_t{512} << 20;
  // Until then, every activation and deactivation is logged.
  void trace_until(Time until) { trace_until_ = until; }

 private:
  DataContext& context_;
  EntityTable& table_;
  core::TimerTable timers_;
  FailureLog failures_;
  Reloads reloads_;
  std::vector<EntityKind*> idling_;  // with an idle timeout
  Time trace_until_{};
};

}  // namespace shardbus::runtime

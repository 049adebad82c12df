// Decides how long a draining shard may wait, and when a leaving node stops refusing moves.
#pragma once

#include "runtime/calls/kept_ports.hpp"
#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

class DrainDeadlines {
 public:
  DrainDeadlines(DataContext& context, AskTable& asks, const KeptPorts& ports)
      : context_(context), asks_(asks), ports_(ports) {}

  // One `save` or `load` shows no progress while it runs, so it gets this many handoff_timeouts.
  // So does a handler of this process that awaits an ask.
  static constexpr std::uint32_t kStatePatience = 6;

  // This node stops at `deadline`, which may be kNever.
  void leave_by(Time deadline);
  // Whether shards must go even without their faulty entities, so that the others survive.
  [[nodiscard]] bool forced() const { return context_.now >= forced_from_; }
  // When the work has to end, so that the rest of the stop fits its deadline.
  [[nodiscard]] Time cutoff() const { return cutoff_; }
  // When the node stops waiting for work that may never end, so that hooks and states get time.
  [[nodiscard]] Time patient_until() const { return patient_until_; }
  [[nodiscard]] bool out_of_time() const { return context_.now >= patient_until_; }
  // How much of a stop's `time` that leaves for them.
  [[nodiscard]] static Duration reserve_of(Duration time);

  void begin(EntityShard& shard) const;
  [[nodiscard]] Time due(const EntityShard& shard) const;
  // Whether its turns must be abandoned now. May grant more time, or put the move off, instead.
  [[nodiscard]] bool expire(EntityShard& shard) const;

  [[nodiscard]] Duration long_handler() const { return context_.config.handoff_timeout / 10; }
  // Whether the shard drains for a stop that will wait for its handlers a good while longer.
  [[nodiscard]] bool is_patient_stop(const EntityShard& shard) const;
  // Why a move that can wait should do so; empty if no handler of the shard takes that long.
  [[nodiscard]] std::string why_put_off(EntityShard& shard) const;

 private:
  [[nodiscard]] const Call* oldest_declared_port(const EntityShard& shard) const;
  [[nodiscard]] bool spares_handlers(EntityShard& shard) const;
  [[nodiscard]] bool may_abandon(EntityShard& shard) const;
  [[nodiscard]] bool only_awaits_asks(const EntityShard& shard) const;

  DataContext& context_;
  AskTable& asks_;
  const KeptPorts& ports_;
  Time forced_from_ = kNever;
  Time cutoff_ = kNever;         // for handlers
  Time patient_until_ = kNever;  // for those that outlast handoff_timeout
};

}  // namespace shardbus::runtime

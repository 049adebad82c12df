// Reads the pressure on an entity from the queues that a tell to it would wait in: on this node,
// and on the next one as far as that has reported.
//
// Pressure is computed from the present state and never stored, so it follows a shard that moves.
#pragma once

#include <string_view>

#include "runtime/entity/entity_runtime.hpp"
#include "runtime/routing/held_queues.hpp"

namespace shardbus::runtime {

class PressureGauge {
 public:
  // A peer's tells go straight to the region. All others take this node's route first.
  enum class Source : std::uint8_t { here, peer };

  PressureGauge(DataContext& context, Links& links, ShardTable& shards, HeldQueues& held,
                EntityRuntime& entities)
      : context_(context), links_(links), shards_(shards), held_(held), entities_(entities) {}

  // False: no entity is under more than `slow` pressure. Cheap enough for every tell.
  [[nodiscard]] bool any() const {
    return links_.pressed() || context_.memory_full || context_.parked_bytes > 0 ||
           held_.amount().reaches_half_of(context_.buffer_limit()) || entities_.table.half_full();
  }
  // The same after a tell, and then also for `slow`.
  [[nodiscard]] bool any_after_tell() {
    return std::exchange(context_.long_mailbox, false) || any();
  }
  // Whether some queue is full, here or on another node.
  [[nodiscard]] bool any_full() const;

  // `before`: an earlier reading. It stands while the shard moves, as its messages only change
  // queues meanwhile.
  [[nodiscard]] Pressure read(std::string_view type, std::string_view id, Source source,
                              Pressure before = Pressure::none);
  // Leaves out this node's mailboxes.
  [[nodiscard]] Pressure on_the_way(std::string_view type, std::string_view id);

 private:
  Shard* find(std::string_view type, std::string_view id);
  Pressure of_route(const Shard* shard, std::string_view type, std::string_view id);
  Pressure of_region(const Shard& shard, std::string_view type, std::string_view id, Source source);

  DataContext& context_;
  Links& links_;
  ShardTable& shards_;
  HeldQueues& held_;
  EntityRuntime& entities_;
};

// When to read the pressure again: soon, but so that it takes a small part of the node's time.
class ReviewPace {
 public:
  [[nodiscard]] bool due(Time now) const { return next_ <= now; }
  void done(Time now, std::size_t readings) {
    next_ = now + std::chrono::microseconds(20) * static_cast<std::int64_t>(readings);
  }
  // For a node that is otherwise idle.
  static constexpr Duration kLatest = milliseconds(10);

 private:
  Time next_{};
};

}  // namespace shardbus::runtime

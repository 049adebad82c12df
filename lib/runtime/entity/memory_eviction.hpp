// Passivates idle durable entities as the process nears max_memory_bytes.
#pragma once

#include "runtime/entity/activations.hpp"

namespace shardbus::runtime {

// The size of an entity is unknown, and freed memory stays resident until it is reused. So this
// limits their number: it is held while memory is tight, and lowered in steps while it is critical.
// Each type gives up the same share, least recently used first. An entity stays if it has a timer
// or owes a reply, because a passivation would end those.
class MemoryEviction {
 public:
  MemoryEviction(DataContext& context, EntityTable& table, Activations& activations, AskTable& asks)
      : context_(context), table_(table), activations_(activations), asks_(asks) {}

  void tick() {
    if (context_.config.memory_use != nullptr && context_.now >= next_sweep_) sweep();
  }

 private:
  void sweep();
  void evict(double share, Time used_until);

  DataContext& context_;
  EntityTable& table_;
  Activations& activations_;
  AskTable& asks_;
  std::size_t limit_ = SIZE_MAX;
  Time next_sweep_{}, next_cut_{};
};

}  // namespace shardbus::runtime

// Runs for workers of release 0.3.0 and before, which declare no slots and report no times.
#pragma once

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// Nothing tells how long such a worker will keep the call, so only plain types send a fixed number.
inline bool may_follow_untimed(const Work& work, const Letter& letter) {
  constexpr std::size_t kPerEntity = 256;
  const EntityKind& kind = work.shard->kind;
  return work.turns.size() < kPerEntity && !kind.overlaps && kind.options().max_concurrency == 0 &&
         (!letter.traits.outbox || kind.options().redelivery.empty());
}

}  // namespace shardbus::runtime

// Runs for workers of release 0.3.0 and before, which declare no slots and report no times.
#pragma once

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// Nothing tells how long such a worker will keep the call, so plain types send up to a limit.
// Other durable types send only stored messages ahead, and few: those have no caller to refuse, and
// one at a time they would drain a backlog by one message for each round trip.
inline bool may_follow_untimed(const Work& work, const Letter& letter) {
  constexpr std::size_t kPerEntity = 256;
  constexpr std::uint32_t kStoredPerEntity = 16;
  const EntityKind& kind = work.shard->kind;
  if (kind.options().max_concurrency > 0) return false;
  if (kind.durable != nullptr && work.turns.size() >= work.hints.run_limit) return false;
  if (!kind.overlaps && (!letter.traits.outbox || kind.options().redelivery.empty()))
    return work.turns.size() < kPerEntity;
  return letter.traits.outbox && kind.durable != nullptr &&
         letter.traits.access == MethodAccess::exclusive && work.turns.size() < kStoredPerEntity;
}

}  // namespace shardbus::runtime

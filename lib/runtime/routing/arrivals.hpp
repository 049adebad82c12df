// Receives the saved states of shards that are about to move here, has them loaded, and tells the
// old owner the result (TRANSFER.md).
//
// Invariant: states are kept for as long as the region could still own the move's generation.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "runtime/entity/entity_runtime.hpp"
#include "runtime/routing/shard_table.hpp"
#include "wire/transfer_codec.hpp"

namespace shardbus::runtime {

class Arrivals {
 public:
  Arrivals(DataContext& context, Links& links, ShardTable& shards, EntityRuntime& entities)
      : context_(context), links_(links), shards_(shards), entities_(entities) {}

  void on_part(NodeKey from, Type& type, const wire::StatePart& part);
  // Call it after the region has decided anything, and before its outputs are carried out.
  void settle(Type& type, ShardId id);
  // Reports the shards that have finished loading.
  void poll();
  [[nodiscard]] bool empty() const { return arrivals_.empty(); }

  void tick();
  [[nodiscard]] Time next_deadline() const;

 private:
  using Key = std::pair<std::uint32_t, std::uint32_t>;  // type index, shard
  struct Arrival {
    NodeKey from;
    Generation generation;
    wire::StateStatus status = wire::StateStatus::receiving;
    std::string failure{};
    std::uint64_t parts = 0;
    std::vector<core::SavedEntity> states{};  // while receiving
    std::uint64_t missing = 0;                // bytes of the last one
    std::size_t unacknowledged = 0;           // bytes
    Time acknowledged{};
    EntityShard* shard = nullptr;  // from loading on
  };
  using Iterator = std::map<Key, Arrival>::iterator;

  bool append(Arrival& arrival, const wire::StatePart& part) const;
  void load(Type& type, ShardId id, Arrival& arrival);
  [[nodiscard]] std::string load_failure(const EntityShard& shard) const;
  void acknowledge(const Key& key, Arrival& arrival);
  Iterator discard(Iterator arrival);

  DataContext& context_;
  Links& links_;
  ShardTable& shards_;
  EntityRuntime& entities_;
  std::map<Key, Arrival> arrivals_;
};

}  // namespace shardbus::runtime

// Takes one type from one partition map to the next (lib/wire/PARTITIONS.md).
//
// Invariants: ids change their shard only while both shards have one owner and every member sends
// straight to it. Neither shard gets another generation until every member has the new map. No
// node is given a shard of a type before it has the type's map. The exception to both is the undo
// of a handoff that was under way when a coordinator learned of the map.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/coordinator/coordinator_types.hpp"

namespace shardbus::coordinator {

// What a Repartitioner needs of its type's shards.
class ShardControl {
 public:
  virtual ~ShardControl() = default;
  [[nodiscard]] virtual TableEntry entry(ShardId shard) const = 0;
  // It is being moved or placed, or its owner is uncertain.
  [[nodiscard]] virtual bool busy(ShardId shard) const = 0;
  virtual Generation fresh_generation() = 0;
  // Moves its shard `from` to its node.
  virtual void hand_off(const MapChange& change, Cause cause) = 0;
  // For a shard that has that owner already, or no ids.
  virtual void rehome(ShardId shard, const TableEntry& entry, Cause cause,
                      const std::string& actor) = 0;
};

// Empty if every member can read partition maps.
std::string why_no_maps(const std::vector<Peer>& peers);

class Repartitioner {
 public:
  struct Round {
    Time now;
    const std::vector<Peer>& peers;
    ShardControl& shards;
    std::vector<Output>& out;
  };

  Repartitioner(std::string type, std::uint32_t shard_count)
      : type_{std::move(type), shard_count} {}

  // From a table: the map with the shards that it has left unsettled.
  void adopt(const PartitionMap& map, const std::vector<ShardId>& unsettled);
  // One that a node uses, or a store has from an earlier cluster. Ignored unless it is newer.
  void learn(const PartitionMap& map);
  // Only while `idle`. Sets the version of the change.
  void begin(MapChange& change, std::vector<Cut> cuts);
  void on_answer(const PartitionAnswer& answer);
  // Returns when to call it again at the latest.
  Time step(const Round& round);

  [[nodiscard]] const TypeMap& type() const { return type_; }
  [[nodiscard]] std::uint64_t next_version() const {
    return std::max(type_.map.version, tried_version_) + 1;
  }
  [[nodiscard]] bool idle() const { return !change_ && type_.unsettled.empty(); }
  [[nodiscard]] bool uses(ShardId shard) const {
    return has_shard(type_.map, type_.shard_count, shard);
  }
  // Nobody else may move or place it now.
  [[nodiscard]] bool ties(ShardId shard) const;
  [[nodiscard]] bool has_map(NodeKey node) const {
    return type_.map.version == 0 || contains(adoption_.confirmed, node);
  }
  // The last few, oldest first, including the one in progress.
  [[nodiscard]] std::vector<MapChange> changes() const;

 private:
  // A command that is repeated until each recipient has confirmed it.
  struct Poll {
    Generation ticket;
    KeySet confirmed{};
    KeySet asked{};
    Time repeat_at{};
  };

  void start(PartitionMap next);
  void on_stored(const PartitionMap& reported);
  void finish_stored(const Round& round, const PartitionMap& map);
  void gather(const Round& round);
  [[nodiscard]] std::string objection(const Round& round) const;
  bool poll(const Round& round, Poll& poll, PartitionCommand command, NodeKey only = kNoNode);
  void set_map(PartitionMap map);
  void settle(const Round& round);
  void end(MapChange::Phase phase, std::string failure = {});
  [[nodiscard]] Cause cause() const;

  TypeMap type_;
  // A failed change may have left its map in the store, so its version is not used again.
  std::uint64_t tried_version_ = 0;
  std::optional<MapChange> change_;
  PartitionMap next_;
  PartitionMap newest_stored_;          // of those that members have found in the store
  std::optional<PartitionMap> stored_;  // of a change that was given up, until the next step
  Time finish_at_{};
  TableEntry shared_;  // of both shards, once it is ordered
  bool moved_ = false;
  bool orderly_ = true;  // the map changed while its shards had one generation
  Poll step_;            // of the change
  Poll adoption_;
  Time deadline_ = kNever;
  std::deque<MapChange> ended_;
  std::vector<Note> notes_;
};

}  // namespace shardbus::coordinator

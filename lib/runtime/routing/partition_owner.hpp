// The owner's side of a split or merge. It stops both shards as for a handoff, has the store accept
// the new map, and hands each state, timer, operation id and queued message to its new shard.
// Until then the change can be refused, which loses nothing.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/entity/completions.hpp"
#include "runtime/routing/partition_routes.hpp"

namespace shardbus::runtime {

class PartitionOwner {
 public:
  PartitionOwner(DataContext& context, const RoutingParts& parts, EntityRuntime& entities,
                 PartitionRoutes& routes, std::weak_ptr<NodeMessenger> node)
      : context_(context),
        shards_(parts.shards),
        regions_(parts.regions),
        entities_(entities),
        routes_(routes),
        completions_(std::make_shared<Completions>(std::move(node))) {}
  ~PartitionOwner() { completions_->close(); }
  PartitionOwner(const PartitionOwner&) = delete;
  PartitionOwner& operator=(const PartitionOwner&) = delete;

  // For the step `change`. An `objection` refuses it, unless it has begun.
  void on_command(Type& type, const PartitionCommand& command, std::string objection);
  // A map that the cluster has. Ignored unless it is newer.
  void adopt(Type& type, const PartitionMap& map);
  // A new coordinator wants a report, which must be final. False: the store is about to decide a
  // change, so let it ask again. Otherwise all changes have ended.
  bool settle_for(Term term);
  // The node stops serving.
  void abandon();

  [[nodiscard]] bool busy() const { return !changes_.empty(); }
  void step();

 private:
  struct Change {
    enum class Phase : std::uint8_t { checking, stopping, releasing, storing };
    PartitionCommand command;
    std::vector<EntityShard*> shards{};
    Phase phase = Phase::checking;
    Time since{};     // in that phase
    Time write_at{};  // kNever: a call is open
    bool stored = false;
    bool uncertain = false;  // a failed write may have reached the store
    std::string failure{};
    Time report_wanted = kNever;
  };

  [[nodiscard]] static bool fits(const Type& type, const PartitionCommand& command);
  void on_checked(std::uint32_t index, Generation ticket, const Result<store::Partition>& newest);
  void stop_shards(Type& type, Change& change);
  void advance(Type& type, Change& change);
  [[nodiscard]] std::string objection(const Type& type, const Change& change) const;
  [[nodiscard]] static std::string unsaved(const Change& change);
  void write(const Type& type, Change& change);
  void on_written(std::uint32_t type, Generation ticket, const Result<store::Outcome>& result);
  void commit(Type& type);
  void restore(Type& type, StoppedShard stopped);
  void refuse(Type& type, std::string why);
  Change take(Type& type);

  DataContext& context_;
  ShardTable& shards_;
  Regions& regions_;
  EntityRuntime& entities_;
  PartitionRoutes& routes_;
  std::shared_ptr<Completions> completions_;
  std::map<std::uint32_t, Change> changes_;  // by type
  // The last ticket of each type that has ended, and why it was refused.
  std::map<std::uint32_t, std::pair<Generation, std::string>> ended_;
};

}  // namespace shardbus::runtime

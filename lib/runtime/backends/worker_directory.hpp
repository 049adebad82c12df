// The workers attached to a node, and which of them has which shard.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "runtime/entity/entity_runtime.hpp"
#include "runtime/net/sessions.hpp"

namespace shardbus::runtime {

struct Worker {
  // Pending asks name the node that has them; a worker gets a number that no node can have.
  [[nodiscard]] NodeKey key() const { return NodeKey{session | (std::uint64_t{1} << 63)}; }

  std::uint64_t session = 0;
  std::string label;
  bool lifecycle = false;
  bool transfer = false;
  bool leaving = false;  // until it has our GOODBYE
  std::size_t activations = 0;
  std::map<std::string, Behaviour> behaviours;
  std::set<std::uint32_t> types;                 // by TypeInfo::index
  std::map<std::uint64_t, EntityShard*> shards;  // by EntityShard::key
};

class WorkerDirectory {
 public:
  WorkerDirectory(DataContext& context, Catalog& catalog, Sessions& sessions,
                  EntityRuntime& entities)
      : context_(context), catalog_(catalog), sessions_(sessions), entities_(entities) {}

  // Why a worker may not host this type; empty if it may. `behaviours`: null without the feature.
  [[nodiscard]] std::string objection(const HostedType& offered,
                                      const std::map<std::string, Behaviour>* behaviours);
  Worker& add(const FrontSession& session, std::map<std::string, Behaviour> behaviours);
  void host(Worker& worker, TypeInfo& type, const HostedType& offered);
  // It gets no new shards, and those that it has are drained. GOODBYE follows the last.
  void retire(Worker& worker);
  void begin_leave();  // of this node
  // It must have no shards.
  void remove(Worker& worker);
  [[nodiscard]] Worker* find(std::uint64_t session);
  [[nodiscard]] std::vector<Worker*> hosts_of(const TypeInfo& type);

  [[nodiscard]] Worker* assigned(const EntityShard& shard) const;
  // Assigns the least loaded host if the shard has none. Null: there is no host.
  Worker* assign(EntityShard& shard);
  // For an arriving shard. Returns the host that it would get, and assigns that one only if it has
  // the `transfer` feature. `large`: prefer such a host.
  const Worker* assign_loader(EntityShard& shard, bool large);
  // Whether the shard must stay with its leaving worker, whose handlers may still call into it.
  [[nodiscard]] bool lingers(const EntityShard& shard);
  void unassign(EntityShard& shard);

  [[nodiscard]] std::uint32_t time_left_ms(const Letter& letter) const;
  // Fails the asks that the worker has of a shard that stopped waiting for it, and logs that.
  // Returns the ids of the busy entities, as far as they are known.
  std::string report_timeout(const Worker& worker, const EntityShard& shard);

 private:
  void withdraw_types(Worker& worker, bool finished);
  Worker* choose(const EntityShard& shard);
  void say_goodbye_if_done(Worker& worker);
  void resize_backlog();

  DataContext& context_;
  Catalog& catalog_;
  Sessions& sessions_;
  EntityRuntime& entities_;
  std::map<std::uint64_t, Worker> workers_;
  std::map<std::uint32_t, std::vector<Worker*>> hosts_;  // by type, in order of arrival
  std::map<std::uint64_t, Worker*> assigned_;
  bool node_leaves_ = false;
};

inline constexpr std::string_view kStateTooLargeForWorker =
    "its worker takes states of at most 1044480 bytes; upgrade the worker";
inline constexpr std::string_view kMovedFromWorker =
    "the shard moved on while the worker had the message";

}  // namespace shardbus::runtime

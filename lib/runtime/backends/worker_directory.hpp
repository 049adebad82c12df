// The workers attached to a node, and which of them has which shard.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "runtime/backends/worker_activations.hpp"
#include "runtime/entity/entity_runtime.hpp"
#include "runtime/net/sessions.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::runtime {

// A shard with activations always has a worker, its home. Some of its entities may be in others,
// because they are still moving or need another release.
class WorkerDirectory {
 public:
  WorkerDirectory(DataContext& context, Catalog& catalog, Sessions& sessions,
                  EntityRuntime& entities)
      : context_(context), catalog_(catalog), sessions_(sessions), entities_(entities) {}

  // Why a worker may not host this type; empty if it may. `behaviours`: null without the feature.
  [[nodiscard]] std::string objection(const HostedType& offered,
                                      const std::map<std::string, Behaviour>* behaviours);
  Worker& add(const FrontSession& session, wire::Hello& hello);
  void host(Worker& worker, TypeInfo& type, const HostedType& offered);
  // It gets no new shards, and gives up those that it has. GOODBYE follows its last entity.
  void retire(Worker& worker);
  // Repeats what `retire` does, for the entities and hosts that have come since.
  void evacuate(Worker& worker);
  void learn_version(Worker& worker, std::uint32_t type, std::uint32_t version);
  void begin_leave();  // of this node
  // It must have no activations.
  void remove(Worker& worker);
  [[nodiscard]] Worker* find(std::uint64_t session);
  [[nodiscard]] std::map<std::uint64_t, Worker>& all() { return workers_; }
  [[nodiscard]] WorkerActivations& activations() { return activations_; }
  [[nodiscard]] bool node_leaves() const { return context_.leaving; }
  [[nodiscard]] std::vector<Worker*> hosts_of(const TypeInfo& type);
  // Whether this process runs the type, or a worker that has not asked to stop.
  [[nodiscard]] bool has_staying_host(const TypeInfo& type);
  // Whether there are other nodes, and none of them can run the type, even if it announces it.
  [[nodiscard]] bool lacks_other_hosts(const TypeInfo& type) const;

  [[nodiscard]] Worker* assigned(const EntityShard& shard) const;
  // Assigns the least loaded host if the shard has none. Null: there is no host.
  Worker* assign(EntityShard& shard);
  // For an arriving shard. Returns the host that it would get, and assigns that one only if it has
  // the `transfer` feature. `large`: prefer such a host.
  const Worker* assign_loader(EntityShard& shard, bool large);
  // Whether the shard must stay with its leaving worker, whose handlers may still call into it.
  [[nodiscard]] bool lingers(const EntityShard& shard);
  // Each entity follows when it is between two turns, so the shard goes on serving. Both workers
  // must have the lifecycle feature.
  void reassign(EntityShard& shard, Worker& to);
  void unassign(EntityShard& shard);
  // For a drained shard that is about to move to another node.
  void note_departure(EntityShard& shard);

  [[nodiscard]] std::uint32_t time_left_ms(const Letter& letter) const;
  // Fails the asks that the worker has of a shard that stopped waiting for it, and logs that.
  // Returns the ids of the busy entities, as far as they are known.
  std::string report_timeout(const Worker& worker, const EntityShard& shard);
  // The worker that has the shard, or would get it now.
  const Worker* likely_home(const EntityShard& shard) {
    const Worker* const known = assigned(shard);
    return known != nullptr ? known : choose(shard);
  }
  // The sessions of the workers that owe replies, and cannot send them through another node.
  [[nodiscard]] std::set<std::uint64_t> needed_for_replies() const;
  void tick();
  [[nodiscard]] Time next_deadline() const;

 private:
  void move_some(Worker& worker);
  void withdraw_types(Worker& worker, bool finished);
  void configure(const TypeInfo& type);
  void count_workers(std::uint32_t type);
  void set_home(EntityShard& shard, Worker& to);
  void move_when_idle(const WorkerActivation& activation);
  Worker* least_loaded(const EntityShard& shard, bool needs_lifecycle);
  Worker* choose(const EntityShard& shard);
  [[nodiscard]] wire::StopLosses losses_of(const Worker& worker);
  void say_goodbye_if_done(Worker& worker);
  void say_goodbye_if_answered(Worker& worker);
  void resize_backlog();

  DataContext& context_;
  Catalog& catalog_;
  Sessions& sessions_;
  EntityRuntime& entities_;
  std::map<std::uint64_t, Worker> workers_;
  std::map<std::uint32_t, std::vector<Worker*>> hosts_;  // by type, in order of arrival
  std::unordered_map<std::uint64_t, Worker*> assigned_;
  WorkerActivations activations_;
};

inline constexpr std::string_view kStateTooLargeForWorker =
    "its worker takes states of at most 1044480 bytes; upgrade the worker";
inline constexpr std::string_view kMovedFromWorker =
    "the shard moved on while the worker had the message";

}  // namespace shardbus::runtime

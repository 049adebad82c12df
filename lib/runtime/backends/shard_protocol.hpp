// The node's side of PROTOCOL.md section 10.3, for workers without the lifecycle feature. A turn is
// complete once it is sent, and states and unstarted messages come back a shard at a time.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "runtime/backends/worker_directory.hpp"

namespace shardbus::runtime {

class ShardProtocol {
 public:
  ShardProtocol(DataContext& context, Sessions& sessions, EntityRuntime& entities,
                WorkerDirectory& workers)
      : context_(context), sessions_(sessions), entities_(entities), workers_(workers) {}

  void start(Worker& worker, Turn& turn);
  // Asks for the shard unless that is under way. Nothing may be sent for it until it is back.
  void release(const Worker& worker, EntityShard& shard);
  [[nodiscard]] bool is_releasing(const EntityShard& shard) const {
    return releases_.contains(shard.key());
  }
  void detach(const Worker& worker, EntityShard& shard, Backend::Ending ending);

  void on_released(const Worker& worker, const TypeInfo* type, wire::Released part);
  // `unsent`: the frames that its socket did not take. Their states are not lost.
  void on_worker_gone(const Worker& worker, Catalog& catalog, std::vector<std::string> unsent);

  // Stops waiting for shards that this node no longer owns.
  void tick();
  [[nodiscard]] Time next_deadline() const;

 private:
  struct Release {
    // What becomes of the states: they are kept, are outdated, or are counted as lost.
    enum class Fate : std::uint8_t { keep, ignore, lose };

    EntityShard* shard = nullptr;
    Time since;
    Time checked{};
    Fate fate = Fate::keep;
    std::size_t states = 0, state_bytes = 0;
    std::vector<std::unique_ptr<Letter>> returned{};
  };

  bool take_states(Release& release, std::vector<wire::EntityState>& states);
  void take_message(const Worker& worker, const TypeInfo& type, ShardId shard, std::string_view raw,
                    Release* release);
  void requeue(Release& release);
  void finish(EntityShard& shard);
  [[nodiscard]] Time next_check(const Release& open) const;
  void time_out(const Worker& worker, EntityShard& shard);
  void refuse(const Worker& worker, const wire::Released& part, Errc code, const std::string& why);

  DataContext& context_;
  Sessions& sessions_;
  EntityRuntime& entities_;
  WorkerDirectory& workers_;
  std::map<std::uint64_t, Release> releases_;  // by EntityShard::key
};

}  // namespace shardbus::runtime

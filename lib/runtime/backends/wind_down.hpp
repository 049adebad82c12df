// Finishes the work in a stopping node's workers that would fail once its shards move.
#pragma once

#include "runtime/backends/turn_protocol.hpp"

namespace shardbus::runtime {

// There are two kinds. A durable entity can answer a kept reply port only while it is active. And
// any handler may need a canary, which is a worker with something that all hosts of the other nodes
// lack, but no shard comes to a leaving node. Calls that would add to such work move with their
// shards.
class WindDown {
 public:
  WindDown(DataContext& context, Catalog& catalog, EntityRuntime& entities,
           WorkerDirectory& workers, const TurnProtocol& turns)
      : context_(context),
        catalog_(catalog),
        entities_(entities),
        workers_(workers),
        turns_(turns) {}

  // Call it from the start of the stop. Returns whether that work is done, so that the node may
  // leave.
  bool prepare();
  // Call it from then on, also if the node could not wait for that.
  void on_leaving();
  [[nodiscard]] bool holds_any() const { return holds_; }
  // Whether that worker gets this message of that entity, while any are held.
  [[nodiscard]] bool takes(const Worker& worker, const Work& work, Letter& letter) const;

 private:
  [[nodiscard]] bool is_canary(const Worker& worker) const;
  void reschedule_all();

  DataContext& context_;
  Catalog& catalog_;
  EntityRuntime& entities_;
  WorkerDirectory& workers_;
  const TurnProtocol& turns_;
  Time began_ = kNever, left_at_ = kNever;
  std::uint64_t news_ = 0;  // of the catalog, as last seen
  bool holds_ = false, has_canary_ = false, runs_earlier_handler_ = false;
};

}  // namespace shardbus::runtime

// Finishes the work of a stopping node or worker that would fail once its entities move.
#pragma once

#include "runtime/backends/worker.hpp"
#include "runtime/entity/entity_runtime.hpp"

namespace shardbus::runtime {

// There are two kinds. A durable entity can answer a kept reply port only while it is active. And a
// handler may need a canary, which is a host with something that another release lacks, but no
// shard comes to a host that has retired. Calls that would add to such work wait for the next host.
class WindDown {
 public:
  WindDown(DataContext& context, Catalog& catalog, EntityRuntime& entities)
      : context_(context), catalog_(catalog), entities_(entities) {}

  // Call it from the start of the stop, with the worker or with null for the whole node. Returns
  // true from the moment that the work is done or `until` has come. A canary gains nothing by
  // waiting unless its node still `gets_shards`.
  bool step(Time until, const Worker* worker = nullptr, bool gets_shards = true);
  // Lets all calls run again.
  void stop_holding();

  // Whether this message may start. If not, the entity is scheduled again or moves.
  bool admits(Work& work, Letter& letter) { return !holds_ || admits_while_holding(work, letter); }
  // Whether the message is left to the next host for good.
  [[nodiscard]] bool leaves_behind(const Work& work, Letter& letter) const {
    return holds_ && ended_ != kNever && !takes(work, letter);
  }
  [[nodiscard]] Time ended() const { return ended_; }

 private:
  bool admits_while_holding(Work& work, Letter& letter);
  [[nodiscard]] bool takes(const Work& work, Letter& letter) const;
  [[nodiscard]] bool adds_port(const Work& work, const Letter& letter) const;
  [[nodiscard]] bool delays_canary(Letter& letter) const;
  [[nodiscard]] bool is_overdue(const Letter& letter) const;
  [[nodiscard]] bool is_awaited_here(const Letter& letter) const;
  [[nodiscard]] bool has_canary(const Worker* worker) const;
  [[nodiscard]] Time oldest_handler(const Worker* worker) const;
  void review_held();

  DataContext& context_;
  Catalog& catalog_;
  EntityRuntime& entities_;
  Time began_ = kNever, until_ = kNever, ended_ = kNever;
  Time oldest_work_ = kNever, reviewed_{};
  bool holds_ = false, canary_ = false;
  bool callbacks_may_ask_ = false;  // for a port that it waits for
  bool has_successor_ = false;      // its node stays, so a new worker may come
};

}  // namespace shardbus::runtime

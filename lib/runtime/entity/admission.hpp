// Accepts messages for the entities of owned shards: runs them at once, queues or refuses them.
#pragma once

#include "runtime/entity/call_cycles.hpp"
#include "runtime/entity/scheduler.hpp"

namespace shardbus::runtime {

class Admission {
 public:
  // A backlog may reach this multiple of its limits with asks that should not be refused: those
  // that come with a shard, and calls of waiting handlers. Tells have DataContext::tell_limit.
  static constexpr std::size_t kWithReserve = 4;

  struct Parts {
    AskTable& asks;
    EntityTable& table;
    Scheduler& scheduler;
    CallCycles& cycles;
    TrafficMeter& traffic;
    Tracer& tracer;
    LoadShedder& shedder;
  };
  Admission(DataContext& context, Parts parts)
      : context_(context),
        asks_(parts.asks),
        table_(parts.table),
        scheduler_(parts.scheduler),
        cycles_(parts.cycles),
        traffic_(parts.traffic),
        tracer_(parts.tracer),
        shedder_(parts.shedder) {}

  void set_watches(WatchPort& watches) { watches_ = &watches; }

  void deliver(EntityShard& shard, std::uint64_t sender, const wire::Message& message,
               Time deadline);
  // For a message that was accepted before its shard came here. It never runs during this call.
  void deliver_moved(EntityShard& shard, const core::Parked& parked);
  // Queues a tell of the runtime itself; `tick` is its timer's serial, or 0.
  void post(EntityShard& shard, const Outgoing& message, std::uint64_t tick);
  // Likewise, but in the place that the letter with this sequence number had.
  void put_back(EntityShard& shard, const Outgoing& message, std::uint64_t sequence);

  // Whether it may be accepted. A tell that comes to `deliver` has been, whatever this says.
  [[nodiscard]] bool has_room(const EntityShard& shard, const wire::Message& message) const {
    return fits(*shard.backlog, message, 1) || is_exempt(shard, message);
  }
  [[nodiscard]] Pressure pressure(const EntityShard& shard, std::string_view id) const;

 private:
  static bool fits(const Backlog& backlog, const wire::Message& message, std::size_t share) {
    return backlog.messages < share * backlog.message_limit &&
           backlog.bytes + message.bytes() + kLetterOverhead <= share * backlog.byte_limit;
  }
  [[nodiscard]] bool is_exempt(const EntityShard& shard, const wire::Message& message) const;
  [[nodiscard]] bool is_blameless(const EntityShard& shard, const wire::Message& message) const;
  [[nodiscard]] bool keeps_tell(const EntityShard& shard) const {
    return !shard.backlog->size().reaches(context_.tell_limit());
  }
  [[nodiscard]] bool may_run_now() const {
    return !context_.in_user_code && !context_.held && !context_.accepted;
  }
  bool classify(EntityShard& shard, const wire::Message& message, LetterTraits& traits);
  void deliver_any(EntityShard& shard, std::uint64_t sender, const wire::Message& message,
                   Time deadline, bool starts_trace = false);
  void queue(EntityShard& shard, Cell& cell, std::unique_ptr<Letter> letter, LetterTraits traits);
  void refuse(EntityShard& shard, const wire::Message& message, Errc code, std::string_view text);

  DataContext& context_;
  AskTable& asks_;
  EntityTable& table_;
  Scheduler& scheduler_;
  CallCycles& cycles_;
  TrafficMeter& traffic_;
  Tracer& tracer_;
  LoadShedder& shedder_;
  WatchPort* watches_ = nullptr;
};

}  // namespace shardbus::runtime

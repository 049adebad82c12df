// What callers send to the entities (counter.hpp). The ledgers check what comes of it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/model/allocation.hpp"
#include "base/random.hpp"
#include "sim/breaks.hpp"
#include "sim/caller.hpp"
#include "sim/features.hpp"
#include "sim/increments.hpp"
#include "sim/ledger.hpp"
#include "sim/lifecycle_ledger.hpp"

namespace shardbus::sim {

struct WorkloadConfig {
  std::uint32_t entities = 0;   // 0: nobody calls
  Duration pace{};              // mean time between two bursts of one node
  bool patient = false;         // asks wait for as long as any fault could take
  bool threaded = false;        // handlers run in a pool, and take their time
  bool increments = false;      // only where no host fails or is stopped by force
  bool overloads = false;       // see Workload::is_rush_hour
  bool sticky_workers = false;  // as behind a load balancer that keeps choosing the same node
  bool worker_slots = false;    // most workers declare a few slots
  bool floods = false;  // handlers are slow, and callers send more tells than the buffers hold
  Features features;
};

class Workload {
 public:
  // Callers live as long as the world, because callbacks outlast incarnations.
  using Line = Caller*;

  Workload(const WorkloadConfig& config, std::vector<HostedType> types, std::uint64_t seed,
           Ledger& ledger, const Events& clock, const Breaks& breaks);

  // Within a pass: a few messages, now and then many.
  void call(Line via);
  // Within a pass: one ask to every entity, which nothing but a full buffer may keep from its
  // answer; there it waits to be told to go on.
  void ask_all(Line via);
  void go_on(Line via);
  // What is still outstanding; empty if nothing is.
  [[nodiscard]] std::string unfinished() const;
  [[nodiscard]] ShardName shard(std::uint32_t entity) const;  // the original one
  [[nodiscard]] std::string_view id(std::uint32_t entity) const { return targets_[entity].id; }
  [[nodiscard]] Duration pause();
  [[nodiscard]] bool threaded() const { return config_.threaded; }
  // Mostly short; where a message may be lost, now and then longer than a move waits for it.
  [[nodiscard]] Duration handler_length();
  // From now on only ask_all() sends.
  void quiet() { quiet_ = true; }
  // Nothing is sent at all, but handlers still take their time.
  void disable() { config_.entities = 0; }
  [[nodiscard]] bool quieted() const { return quiet_; }
  [[nodiscard]] bool idle() const { return quiet_ || config_.entities == 0; }

  static std::vector<std::string> names(const WorkloadConfig& config,
                                        const std::vector<HostedType>& types);

  // --- for entities ---
  static std::uint32_t entity_of(std::string_view id);
  void call_from_handler(Line via);
  [[nodiscard]] std::optional<std::uint32_t> callee_of(std::uint32_t entity);
  // Asks `callee`, sometimes behind a tell. `via` is not used after this call.
  void await(Line via, std::uint32_t callee, std::function<void()> done);
  // Whether a deliberate break strikes now.
  [[nodiscard]] bool breaks(bool Breaks::*rule) { return now_and_then(breaks_.*rule); }
  [[nodiscard]] const std::vector<HostedType>& types() const { return types_; }
  [[nodiscard]] const Features& features() const { return config_.features; }
  [[nodiscard]] Random& random() { return random_; }
  [[nodiscard]] Ledger& ledger() { return ledger_; }
  [[nodiscard]] LifecycleLedger& lifecycle() { return lifecycle_; }
  [[nodiscard]] Increments& increments() { return increments_; }
  [[nodiscard]] bool overloads() const { return config_.overloads; }
  [[nodiscard]] bool sticky_workers() const { return config_.sticky_workers; }
  [[nodiscard]] bool worker_slots() const { return config_.worker_slots; }
  // For one second in four, handlers are slow and calls come in bursts.
  [[nodiscard]] bool is_rush_hour() const {
    // A handler that awaits an overloaded entity can outlast a move, which then abandons it. Seeds
    // that must lose nothing have no such handlers.
    if ((config_.patient || config_.increments) && features().waits) return false;
    return overloads() && clock_.now().time_since_epoch() / std::chrono::seconds(1) % 4 == 2;
  }

 private:
  struct Target {
    std::string type;
    std::string id;
  };

  // Who sends, how deep in a chain of answers, and to whom.
  struct Call {
    Sender sender = Sender::outside;
    int depth = 0;
    std::uint32_t entity = 0;
    milliseconds timeout{};
    bool must = false;
  };
  void send(Line via, const Call& call, bool asks);
  void flood(Line via);
  void send_swapped(Line via, std::uint32_t entity);
  void transmit(Line via, const Ticket& ticket, std::string_view method);
  void ask(Line via, const Call& call);
  void ask_from(Line via, std::uint32_t entity);
  Ticket blank(Line via, const Call& call);
  void ended(Line via, const Ticket& ticket, ReplyView reply, int depth);
  [[nodiscard]] std::string_view any_method();
  [[nodiscard]] milliseconds timeout();
  [[nodiscard]] std::uint32_t any_entity();
  [[nodiscard]] bool now_and_then(bool broken) { return broken && random_.chance(0.01); }

  WorkloadConfig config_;
  std::vector<HostedType> types_;
  std::vector<Target> targets_;
  Random random_;
  Ledger& ledger_;
  const Events& clock_;
  LifecycleLedger lifecycle_;
  Increments increments_;
  Breaks breaks_;
  Time next_backward_call_{};
  std::uint32_t flooded_ = 0;  // tells
  bool quiet_ = false;
  std::map<NodeKey, std::uint32_t> stopped_at_;  // entity whose buffer was full, by caller
};

}  // namespace shardbus::sim

// When entities start and stop, and how their handlers are scheduled.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace shardbus {

// Which entity is passivated when a type exceeds `max_active`.
enum class Eviction : std::uint8_t {
  lru,            // the least recently used
  segmented_lru,  // entities used only once go first, so a scan does not evict the working set
};

// What happens to an entity whose handler throws. The message fails either way.
enum class OnFailure : std::uint8_t {
  resume,   // it continues with whatever the handler did to it
  restart,  // it is replaced from the factory after a backoff; its queued messages are kept
};

// Why an entity is deactivated. The numbers are wire format.
enum class StopReason : std::uint8_t {
  moved,      // to another node or worker; `save` follows the hook
  idle,       // idle_timeout
  evicted,    // max_active
  requested,  // passivate()
  failed,     // OnFailure::restart, or a durable entity that is rolled back
};

// How often a reminder or an outbox message runs if its handler fails. A rejection is final.
struct Redelivery {
  std::uint32_t max_attempts = 5;  // including the first; 1..1'000'000
  // The wait after a failure doubles from `backoff` up to `max_backoff`. Each is at most a year.
  std::chrono::milliseconds backoff{100};
  std::chrono::milliseconds max_backoff{60'000};
  std::string method{};  // empty: every method without a policy of its own

  friend bool operator==(const Redelivery&, const Redelivery&) = default;
};

// Settings of a type on one node; nodes may differ. Passivation discards an entity's state, unless
// it is durable.
struct LifecycleOptions {
  // Passivates an entity that received no message for this long; 0: never. At most a year.
  std::chrono::milliseconds idle_timeout{0};
  // Active entities on this node; 0: no limit. An evicted entity first finishes its handlers.
  std::uint32_t max_active = 0;
  Eviction eviction = Eviction::lru;
  OnFailure on_failure = OnFailure::resume;
  // The delay before a restart doubles with each consecutive failure.
  std::chrono::milliseconds restart_backoff{100};
  std::chrono::milliseconds restart_backoff_max{10'000};
  // A handler that takes longer is logged as `entity.slow_handler`; 0: never.
  std::chrono::milliseconds slow_handler{1000};
  // How many operation ids this node remembers for the type; 1..10'000'000.
  std::uint32_t operation_window = 250'000;
  // Ids, at most 256, that start without a message wherever their shard is, and are kept alive.
  std::vector<std::string> singletons{};
  // Handlers of the type that may be in progress on this node, up to 1'000'000; 0: no limit.
  std::uint32_t max_concurrency = 0;
  // For the stored messages that the type receives. Without a policy, a failure is final.
  std::vector<Redelivery> redelivery{};
  // The method of a durable type that gets an UndeliveredMessage for each of its dead letters.
  std::string on_dead_letter{};

  friend bool operator==(const LifecycleOptions&, const LifecycleOptions&) = default;
};

// Which handlers of an entity may be in progress together. They interleave only where they wait.
// The numbers are wire format.
enum class MethodAccess : std::uint8_t {
  exclusive,
  read_only,  // overlaps with other read-only handlers
  reentrant,  // overlaps with any handler, and overtakes messages that are blocked by one
};

// Describes a method that differs from a plain, exclusive handler of one message.
struct MethodOptions {
  std::string name;
  MethodAccess access = MethodAccess::exclusive;
  std::uint32_t batch = 0;   // most messages per call, up to 10'000; 0: not a batch handler
  bool waits = false;        // runs through Entity::run_task
  bool coalesce = false;     // identical queued asks share one execution; for read-only methods
  bool cancellable = false;  // has a Context::stop_token

  friend bool operator==(const MethodOptions&, const MethodOptions&) = default;
};

}  // namespace shardbus

// Settings of durable and remembered entities. lib/docs/state/durability.md is the guide.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace shardbus {

class RememberStore;
class Store;

// What is stored for each entity of a type. The numbers are wire format.
enum class Persistence : std::uint8_t {
  none,
  state,   // the member `state`, or what `save` returns, after every handler that changed it
  events,  // what handlers pass to Context::emit; the state provides snapshots
};

// When the reply of a handler that changed nothing is sent. The numbers are wire format.
enum class Reads : std::uint8_t {
  checked,  // after the store has confirmed that this node still owns the shard
  leased,   // at once while the lease is valid; after a crash, the next owner waits for its expiry
};

enum class StoredKind : std::uint8_t { state, event };

struct DurabilityOptions {
  Reads reads = Reads::checked;
  // Events between two snapshots; 0: no snapshots.
  std::uint32_t snapshot_every = 100;
  // How many of the events that a snapshot covers are kept; -1: all.
  std::int64_t keep_events = -1;
  // Stored with every state and event. Data of a newer version is refused (recovery_failed).
  std::uint32_t version = 1;

  friend bool operator==(const DurabilityOptions&, const DurabilityOptions&) = default;
};

// Converts a stored state or event from an older version to the current one. It runs where the
// entity's handlers do. What it throws is recovery_failed.
using UpgradeHook =
    std::function<std::string(StoredKind kind, std::uint32_t version, std::string_view bytes)>;

struct StoreOptions {
  // "sqlite:PATH" for one node, "postgresql://..." for a cluster, "memory" for tests; empty: none.
  std::string url{};
  std::uint32_t connections = 4;  // to PostgreSQL, at most; 2..64
  // How long a call may make no progress, and how long a commit is retried; 100..600'000.
  std::chrono::milliseconds timeout{3000};
  // How long the shards of a silent node stay reserved for it; 500..600'000.
  std::chrono::milliseconds lease_time{5000};
  // How long operation ids are stored, and outbox messages retried; a second to a year.
  std::chrono::milliseconds operation_retention = std::chrono::hours(24);
  // Used instead of `url`. Several nodes of one process may share it.
  std::shared_ptr<Store> custom{};
  // Each PostgreSQL database has a circuit breaker. It opens after so many failed attempts to
  // connect in a row, and calls then fail at once; 1..1000.
  std::uint32_t breaker_failures = 1;
  // The wait between attempts starts at the first, and doubles up to the second; each 1..600'000.
  std::chrono::milliseconds breaker_backoff{25};
  std::chrono::milliseconds breaker_backoff_max{800};
};

// When the file store of remembered ids calls fsync.
enum class FsyncPolicy : std::uint8_t { always, on_compaction, never };

enum class RememberMode : std::uint8_t {
  write_behind,  // an entity starts at once, and its id is stored shortly after
  strict,        // it starts when its id is stored
};

// What happens to an entity that is not remembered yet while ids cannot be stored.
enum class RememberFailure : std::uint8_t {
  fail_open,    // it starts, and its id is stored when the store is back
  fail_closed,  // its messages fail with store_unavailable
};

struct RememberOptions {
  // "file:DIRECTORY" or "memory"; empty: the database of NodeOptions::store.
  std::string url{};
  FsyncPolicy fsync = FsyncPolicy::always;
  RememberMode mode = RememberMode::write_behind;
  RememberFailure on_failure = RememberFailure::fail_open;
  // Unwritten changes at which new entities wait for the store; 1..16'777'216.
  std::uint32_t queue = 65536;
  // Entities that a node restarts per second; 1..10'000'000.
  std::uint32_t restart_rate = 20000;
  std::shared_ptr<RememberStore> custom{};  // used instead of `url`
};

}  // namespace shardbus

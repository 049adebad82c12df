#include "daemon/store_options.hpp"

namespace shardbusd {

std::vector<Option> store_options() {
  using O = DaemonOptions;
  constexpr std::uint64_t kYear = 1000ULL * 3600 * 24 * 365;
  return {
      {.key = "store",
       .field = [](O& o) -> Field { return &o.node.store.url; },
       .help = "Database of durable entities; empty: none.",
       .form = Form::store},
      {"store_connections", [](O& o) -> Field { return &o.node.store.connections; },
       "Most connections of this node to PostgreSQL; queries open one more.", 2, 64},
      {"store_timeout", [](O& o) -> Field { return &o.node.store.timeout; },
       "How long a store call may stall, and how long a commit is retried.", 100, 600'000},
      {"store_breaker_failures", [](O& o) -> Field { return &o.node.store.breaker_failures; },
       "Failed attempts to connect after which calls to a database fail at once.", 1, 1000},
      {"store_breaker_backoff", [](O& o) -> Field { return &o.node.store.breaker_backoff; },
       "First wait before connecting to a database again; it doubles.", 1, 600'000},
      {"store_breaker_backoff_max", [](O& o) -> Field { return &o.node.store.breaker_backoff_max; },
       "Longest wait before connecting to a database again.", 1, 600'000},
      {"lease_time", [](O& o) -> Field { return &o.node.store.lease_time; },
       "How long the shards of a silent node stay reserved for it.", 500, 600'000},
      {"operation_retention", [](O& o) -> Field { return &o.node.store.operation_retention; },
       "How long operation ids are stored and outbox messages are retried.", 1000, kYear},
      {.key = "builtin_persistence",
       .field = [](O& o) -> Field { return &o.builtin.persistence; },
       .help = "What counter and kv write to the store.",
       .choices = {"none", "state", "events"}},
      {.key = "builtin_reads",
       .field = [](O& o) -> Field { return &o.builtin.durability.reads; },
       .help = "Whether a durable get confirms ownership with the store or relies on the lease.",
       .choices = {"checked", "leased"}},
      {"builtin_snapshot_every", [](O& o) -> Field { return &o.builtin.durability.snapshot_every; },
       "Events between two snapshots; 0: no snapshots.", 0, 1'000'000'000},
      {"builtin_keep_events", [](O& o) -> Field { return &o.builtin.durability.keep_events; },
       "Events kept behind a snapshot; -1: all.", 0, 1'000'000'000},
  };
}

std::vector<Option> remember_options() {
  using O = DaemonOptions;
  return {
      {"builtin_remember", [](O& o) -> Field { return &o.builtin.remember; },
       "Restart active counter and kv entities after a move or crash."},
      {.key = "remember_store",
       .field = [](O& o) -> Field { return &o.node.remember.url; },
       .help = "Where remembered ids are kept; empty: in the store.",
       .max = 4096,
       .form = Form::remember_store},
      {.key = "remember_fsync",
       .field = [](O& o) -> Field { return &o.node.remember.fsync; },
       .help = "When the files of remembered ids are synced.",
       .choices = {"always", "on-compaction", "never"}},
      {.key = "remember_mode",
       .field = [](O& o) -> Field { return &o.node.remember.mode; },
       .help = "Whether an entity starts before or after its id is stored.",
       .choices = {"write-behind", "strict"}},
      {.key = "remember_on_failure",
       .field = [](O& o) -> Field { return &o.node.remember.on_failure; },
       .help = "Whether new entities start while ids cannot be stored.",
       .choices = {"fail-open", "fail-closed"}},
      {"remember_queue", [](O& o) -> Field { return &o.node.remember.queue; },
       "Unwritten ids at which new entities wait.", 1, 1U << 24},
      {"remember_restart_rate", [](O& o) -> Field { return &o.node.remember.restart_rate; },
       "Remembered entities that this node restarts per second.", 1, 10'000'000},
  };
}

std::vector<Option> testing_options() {
  using O = DaemonOptions;
  return {
      {"testing", [](O& o) -> Field { return &o.node.testing.enabled; },
       "For tests of an application: a memory store, and a clock that callers move."},
      {"testing_recover", [](O& o) -> Field { return &o.node.testing.recover; },
       "With testing: rebuild each durable entity from its stored data between messages."},
  };
}

}  // namespace shardbusd

// What the parts of one data plane share: settings, the time of the pass and counters.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/error_counts.hpp"
#include "base/latency_histogram.hpp"
#include "base/marks.hpp"
#include "base/model/cluster.hpp"
#include "base/model/cluster_side.hpp"
#include "base/model/worker_deaths.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "core/access/policy.hpp"
#include "runtime/shared/backlog.hpp"
#include "runtime/shared/durable_types.hpp"
#include "runtime/shared/memory_use.hpp"
#include "runtime/shared/pool_use.hpp"
#include "runtime/shared/ports.hpp"
#include "runtime/shared/strict_right.hpp"
#include "runtime/shared/tell_name.hpp"
#include "runtime/shared/test_mode.hpp"
#include "wire/limits.hpp"

namespace shardbus::runtime {

class EventSink;

inline const std::atomic<Time> kNoPulse{};
inline const std::atomic<bool> kNoMemoryLimit{false};
inline constexpr std::string_view kMemoryFull =
    "a node is at its memory limit; retry later, or raise max_memory_bytes";
inline constexpr std::string_view kNeedsWatches =
    "a member of the cluster is older than 0.3.0; upgrade all nodes to watch or to read by GET";

struct DataConfig {
  NodeInfo self;
  std::string cluster;
  NodeTraits traits = {};
  bool proxy = false;  // runs nothing
  std::uint64_t seed = 1;
  std::uint64_t id_secret = 0;  // see CellMap; the simulator has none, so that its order stays
  std::uint32_t client_credit = 4096;
  std::uint32_t peer_credit = 16384;
  std::uint32_t buffered_messages = 65536;
  std::uint64_t buffered_bytes = std::uint64_t{64} << 20;
  std::uint32_t sessions = 16384;
  std::uint32_t pending_asks = 1U << 20;
  Duration ping_interval = std::chrono::seconds(2);
  // How long a worker that hears nothing of this node may begin handlers; 0: until it gives up.
  Duration worker_lease{};
  // States that are kept of one shard while a worker gives it back.
  std::uint32_t release_entities = wire::kReleaseEntitiesMax;
  std::uint64_t release_bytes = wire::kReleaseBytesMax;
  // How long a message for a type that nobody hosts yet is kept before `no_such_type`.
  Duration unknown_type_wait = std::chrono::seconds(2);
  // How long a message waits at its sender for an owner; an ask at most until its own deadline.
  Duration held_wait = std::chrono::seconds(30);
  // How much longer than either a tell to a durable type waits, so that its workers can come back.
  Duration durable_tell_wait = std::chrono::minutes(5);
  Duration handoff_timeout = std::chrono::seconds(5);
  std::function<Time()> clock = [] { return Time::max(); };  // for strict types: none may run
  // A coarse clock that another thread advances. Reading it for every handler costs one load.
  const std::atomic<Time>* pulse = &kNoPulse;
  std::vector<CustomPartitioner> partitioners = {};
  StoreOptions store = {};        // `custom` is the opened store, or null
  RememberOptions remember = {};  // likewise
  std::uint64_t max_state_bytes = std::uint64_t{256} << 20;
  TracingOptions tracing = {};
  std::uint64_t trace_seed = 1;  // separate, because span ids reveal it
  std::function<std::chrono::system_clock::time_point()> wall_clock = [] {
    return std::chrono::system_clock::time_point{};
  };
  std::function<std::vector<PoolUse>()> pools = [] { return std::vector<PoolUse>{}; };
  std::shared_ptr<const access::Policy> policy = {};  // null: everybody may do everything
  std::uint32_t client_rate = 0;                      // per second; 0: no limit
  const std::atomic<bool>* memory_full = &kNoMemoryLimit;
  const std::atomic<MemoryUse>* memory_use = nullptr;  // null: there is no limit
  std::function<std::uint64_t()> secret_numbers = {};  // see PendingAsks
  // Returns the record's serial number.
  std::function<std::uint64_t(const AuditRecord&)> audit = [](const AuditRecord&) { return 0U; };
  // Those of the listeners, for `status`.
  std::function<void(std::map<std::string, std::uint64_t>&)> add_counters = [](auto&) {};
  std::size_t large_value_bytes = std::size_t{256} << 10;  // see CommitLane
  std::size_t stored_tells_per_entity = std::size_t{1} << 17;
  TestMode* test = nullptr;         // of a testing node, which outlives its planes
  EventSink* event_sink = nullptr;  // of a node with a PUB port; likewise
};

// What the node measures besides its counters.
struct NodeMeters {
  ErrorCounts failed_asks;    // of its own callers and clients
  ErrorCounts refused_tells;  // at the call, or dropped later
  LatencyHistogram commit;
  // Commits by their number of entity writes. The bounds are inclusive.
  static constexpr std::array<std::uint64_t, 9> kBatchBounds{0, 1, 2, 4, 16, 64, 256, 1024, 4096};
  std::array<std::uint64_t, kBatchBounds.size() + 1> batches{};
  std::uint64_t batched_writes = 0;

  void count_batch(std::uint64_t writes) {
    const auto bucket = std::ranges::lower_bound(kBatchBounds, writes) - kBatchBounds.begin();
    ++batches[static_cast<std::size_t>(bucket)];
    batched_writes += writes;
  }
};

// Reasons and outcomes that are counted; names are what operators see in `status`.
enum class Count : std::uint8_t {
  delivered,
  forwarded,
  replies,
  errors_answered,
  tells_dropped,
  late_answers,
  malformed_frames,
  bad_frames,
  unknown_kinds,
  no_session,
  rejected,
  over_credit,
  kicked,
  stale_messages,
  refused_sessions,
  link_resets,
  handler_failures,
  shards_fenced,
  forced_stops,
  states_lost,
  refused_releases,
  passivations,
  idle_passivations,
  restarts,
  slow_handlers,
  expired_unstarted,
  call_cycles,
  operations_repeated,
  timers_refused,
  commits,
  commit_writes,
  commit_retries,
  commit_failures,
  stale_commits,
  lease_retries,
  lease_acquisitions,
  lease_renewals,
  leases_lost,
  rollbacks,
  recovery_failures,
  dead_letters,
  reminders_fired,
  remember_failures,
  remember_restarts,
  moves_refused,
  denied,
  revoked,
  rate_limited,
  memory_refusals,
  rejections,
  cancellations,
  coalesced,
  count_of_counts,
};
inline constexpr std::array<std::string_view, static_cast<std::size_t>(Count::count_of_counts)>
    kCountNames{
        "delivered",
        "forwarded",
        "replies",
        "errors_answered",
        "tells_dropped",
        "late_answers",
        "malformed_frames",
        "bad_frames",
        "unknown_kinds",
        "no_session",
        "rejected",
        "over_credit",
        "kicked",
        "stale_messages",
        "refused_sessions",
        "link_resets",
        "handler_failures",
        "shards_fenced",
        "forced_stops",
        "states_lost",
        "refused_releases",
        "passivations",
        "idle_passivations",
        "restarts",
        "slow_handlers",
        "expired_unstarted",
        "call_cycles",
        "operations_repeated",
        "timers_refused",
        "commits",
        "commit_writes",
        "commit_retries",
        "commit_failures",
        "stale_commits",
        "lease_retries",
        "lease_acquisitions",
        "lease_renewals",
        "leases_lost",
        "rollbacks",
        "recovery_failures",
        "dead_letters",
        "reminders_fired",
        "remember_failures",
        "remember_restarts",
        "moves_refused",
        "denied",
        "revoked",
        "rate_limited",
        "memory_refusals",
        "rejections",
        "cancellations",
        "coalesced",
    };

// What identifies the message of an operation id. Release 0.2.0 knows only `bytes`.
enum class FingerprintBy : std::uint8_t { value, bytes };

struct DataContext {
  DataConfig config;
  WirePort* wire = nullptr;
  DataListener* listener = nullptr;
  std::shared_ptr<StrictRight> strict_right;
  Random random;
  Time now{};
  milliseconds frame_age{};  // how long the frame being read has waited, as far as is known
  bool held = false;         // for this pass; see DataListener::awake
  bool memory_full = false;  // for this pass
  bool joining = false;      // it does not know the cluster's types yet
  bool leaving = false;      // it gets no more shards, except for a last worker
  bool all_leave = false;    // see Standing
  bool accepted = false;     // what is sent now was accepted before: no full queue refuses it
  // Once the pulse passes this, inline handlers wait for the next pass, so that others get a turn.
  Time slice_end = kNever;
  std::uint64_t cluster_id = 0;         // set by the control loop once known
  ClusterSide side;                     // likewise, for HERE
  std::vector<NodeKey> agreed_members;  // of the last set that a full majority counted
  std::size_t parked_bytes = 0;         // of messages at shards that move
  Time state_flowed{};        // when a part of a moving state last reached a node or a worker
  bool in_user_code = false;  // or in the entity runtime: messages for entities are only queued
  bool long_mailbox = false;  // a message was queued beyond mailbox_messages; see PressureGauge
  std::array<std::uint64_t, static_cast<std::size_t>(Count::count_of_counts)> counts{};
  FingerprintBy fingerprints = FingerprintBy::value;  // `bytes` while a member needs that
  bool older_readers = false;                         // see store::Commit
  Marks rare;
  NodeMeters meters;
  WorkerReturns worker_returns;
  DurableTypes durable_types;

  explicit DataContext(DataConfig c)
      : config(std::move(c)),
        strict_right(std::make_shared<StrictRight>(config.clock)),
        random(config.seed) {}
  [[nodiscard]] NodeKey self() const { return config.self.key; }
  // One from before 0.3.0.
  [[nodiscard]] bool has_older_member() const { return fingerprints == FingerprintBy::bytes; }
  bool has_member_before_0_4 = false;
  [[nodiscard]] Time pulse() const { return config.pulse->load(std::memory_order_relaxed); }
  // Unlike `now`, this advances during a slow inline handler.
  [[nodiscard]] Time recent() const { return std::max(now, pulse()); }
  // The clock of timers and idle timeouts. It differs from `real` only on a testing node.
  [[nodiscard]] Time app_time(Time real) const {
    return config.test == nullptr ? real : config.test->now();
  }
  [[nodiscard]] Time app_now() const { return app_time(now); }
  [[nodiscard]] Time app_recent() const { return app_time(recent()); }
  // When a pass is needed for something that is due by that clock.
  [[nodiscard]] Time real_deadline(Time due) const {
    if (config.test == nullptr) return due;
    return due <= config.test->now() ? now : kNever;
  }
  // Reads the clock, so it is for samples only.
  [[nodiscard]] Time exact_time() const {
    const Time read = config.clock();
    return read == kNever ? recent() : read;
  }
  [[nodiscard]] bool slice_over() const { return slice_end <= pulse(); }
  [[nodiscard]] QueueSize buffer_limit() const {
    return {config.buffered_messages, config.buffered_bytes};
  }
  // Where a queue drops even accepted tells. Backpressure stops their senders long before, but each
  // may still use the credit that it has, however low the buffer limit is set.
  [[nodiscard]] QueueSize tell_limit() const {
    constexpr std::size_t kTimes = 16;
    return QueueSize{std::max<std::size_t>(config.buffered_messages, 65536),
                     std::max<std::size_t>(config.buffered_bytes, std::size_t{64} << 20)}
        .times(kTimes);
  }
  void count(Count what, std::uint64_t times = 1) {
    counts[static_cast<std::size_t>(what)] += times;
  }
  void count_failed_ask(Errc code) {
    if (code == Errc::rejected) return count(Count::rejections);
    if (code == Errc::cancelled) return count(Count::cancellations);
    count(Count::errors_answered);
    meters.failed_asks.add(code);
  }
  void count_dropped_tell(Errc code) {
    count(Count::tells_dropped);
    meters.refused_tells.add(code);
  }
  [[gnu::cold]] void drop_tell(Errc code, std::string_view text) {
    if (code == Errc::rejected) return count(Count::rejections);
    count_dropped_tell(code);
    listener->log(LogLevel::warn, "delivery.tell_dropped",
                  "reason=" + std::string(error_info(code).name) + " text=" + std::string(text));
  }
  [[gnu::cold, gnu::noinline]] void drop_tell(const TellName& tell, Errc code,
                                              std::string_view text) {
    code == Errc::rejected ? drop_tell(code, text) : drop_tell(code, tell.appended_to(text));
  }
  [[gnu::cold, gnu::noinline]] void drop_reply(std::string_view why, std::uint64_t replies = 1) {
    count(Count::late_answers, replies);
    listener->log(LogLevel::info, "delivery.reply_dropped", "reason=" + std::string(why));
  }
  [[nodiscard]] std::uint64_t counted(Count what) const {
    return counts[static_cast<std::size_t>(what)];
  }
  // Session numbers and the like: 53 bits, never 0.
  std::uint64_t random_number() { return (random.next() & kMaxWireInteger) | 1U; }
};

}  // namespace shardbus::runtime

// The state of the durable runtime: leased shards, the entities read under those leases, and what
// waits for the next commit. A record ends with its lease; all other references to it are weak.
#pragma once

#include <tsl/robin_map.h>

#include <array>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/journal/anchor.hpp"
#include "runtime/durable/draft.hpp"
#include "runtime/durable/event_cache.hpp"
#include "runtime/durable/narrowed_entity.hpp"
#include "runtime/durable/patch_log.hpp"
#include "runtime/durable/recent_events.hpp"
#include "runtime/durable/stored_history.hpp"
#include "runtime/durable/subscription_port.hpp"
#include "runtime/entity/entity_table.hpp"
#include "runtime/entity/tracer.hpp"
#include "wire/enqueue_codec.hpp"

namespace shardbus::runtime {

struct DurableShard;
struct OutboxLane;
struct Record;

using DelayedLanes = std::multimap<Time, std::weak_ptr<OutboxLane>>;

// Whether the outbox tries again. The named errors end with a restart or an operator's repair.
inline bool is_passing(Errc code) {
  return error_info(code).retry != Retry::no || code == Errc::stopped ||
         code == Errc::recovery_failed || code == Errc::store_corrupt;
}

inline constexpr const char* kNotAcknowledged =
    "not acknowledged within operation_retention; it may or may not have been applied";

// The unacknowledged messages of one entity to another.
struct OutboxLane {
  static constexpr std::uint32_t kRoundMax = 256;

  Record& sender;
  std::map<std::uint64_t, store::OutboxMessage> messages{};  // by sequence
  std::uint32_t in_flight = 0;
  std::uint32_t failures = 0;  // consecutive, of the first message
  std::uint32_t timeouts = 0;  // among them
  // The rest of a round is sent again after a failure, so frequent ones need short rounds.
  std::uint32_t round_limit = kRoundMax;
  bool queued = false;
  bool timed_out = false;             // its first message may still be running
  std::uint64_t lacked_release = 0;   // the TypeReleases::generation in which its first message did
  bool renewed = false;               // see Outbox::renew
  std::set<std::uint64_t> yielded{};  // the ticks that have let other messages pass
  // The rest is for stored tells; see QueueGate.
  bool unreadable = false;
  std::size_t payload_bytes = 0;
  std::uint64_t last_sendable = 0;                  // its release is committed
  std::uint64_t last_in_doubt = 0;                  // no later one can have been applied
  std::optional<DelayedLanes::iterator> delayed{};  // see QueuePacer
};

// The messages that an entity has yet to send, now or later.
struct Mail {
  static constexpr std::int64_t kNotDue = std::numeric_limits<std::int64_t>::max();

  explicit Mail(Usage& total) : usage(total) {}

  std::map<std::pair<std::string, std::string>, std::shared_ptr<OutboxLane>> lanes;  // by receiver
  std::uint64_t last_sequence = 0;
  std::uint64_t committed_sequence = 0;
  std::uint64_t restored_sequence = 0;  // the last that was read from the store
  UsageShare usage;                     // of the lanes
  std::map<std::string, store::Reminder> reminders;
  std::size_t reminder_bytes = 0;
  std::map<std::string, std::uint64_t, std::less<>> ticks;  // fired reminders that are in a lane
  std::int64_t due_ms = kNotDue;                            // set if a reminder is due soon
};

// The revision of an erase has no event.
using EventsByRevision = std::map<std::uint64_t, std::optional<store::Event>>;

// An entity's stored data, with the changes of its finished turns.
struct Record : std::enable_shared_from_this<Record> {
  static constexpr std::uint32_t kNoWrite = UINT32_MAX;

  Record(DurableShard& of, std::string_view entity) : shard(of), id(entity) {}
  // An activation takes the events, so the next one needs them from the cache or the store.
  [[nodiscard]] bool can_recover() const {
    const std::size_t later = stored.events.size() + (patches ? patches->unmerged() : 0);
    return !shed && stored.state.revision + later == stored.revision;
  }
  // Whether it has a state or events.
  [[nodiscard]] bool is_stored() const {
    return stored.state.data || stored.revision > stored.state.revision;
  }
  PatchLog& patch_log() {
    if (patches == nullptr) patches = std::make_unique<PatchLog>();
    return *patches;
  }
  // Null unless the entity has messages or turns.
  [[nodiscard]] Work* work() const;

  DurableShard& shard;
  const std::string id;
  Recovery stored;
  std::uint32_t version = 0;  // the newest that an activation has to read
  std::uint64_t committed_revision = 0;
  std::uint64_t epoch = 0;         // of the last change of the revision, if it stores events
  std::uint64_t activation = 0;    // the latest; see ActivationName
  std::uint64_t release = 0;       // of that activation's host
  std::uint32_t write = kNoWrite;  // index in the shard's open batch
  std::uint8_t uncommitted = 0;    // writes
  bool loaded = false;
  bool loading = false;
  bool shed = false;        // it stays for its mail, without its state
  bool spoiled = false;     // the active object has changes that must not be stored
  bool reindexing = false;  // it was activated for `$view`, and has had no other message
  bool isolated = false;    // its next message waits for a new write; see RefusedWrites
  bool retained = false;    // see DurableTable::retain
  std::unique_ptr<Draft> draft;
  std::unique_ptr<NarrowedEntity> narrowed;  // while that host lacks part of another release
  std::unique_ptr<UnableReleases> unable;
  std::shared_ptr<GuardedObject> object;  // if it is active in this process
  std::shared_ptr<StoredHistory> history;
  std::unique_ptr<Mail> mail;
  std::unique_ptr<RecordPositions> positions;
  std::unique_ptr<core::Anchor> anchor;
  std::unique_ptr<PatchLog> patches;
  std::unique_ptr<EventCache> events;        // from a rollback until its cell is removed
  RecentEvents::Tail tail;                   // null unless its events have had a reader
  std::unique_ptr<EventsByRevision> erased;  // until they are committed; see EventPublisher
  std::unique_ptr<std::string> view;         // as JSON; null or empty: none
};

// Each database has a commit in flight for both, so that a large state or event delays only its
// own shard.
enum class CommitLane : std::uint8_t { small, large };

// One shard's part of a commit.
struct Batch {
  template <class T>
  using Cached = std::vector<T, CachedAllocator<T>>;

  Batch(DurableShard& of, Usage& total) : shard(of), usage(total) {}
  static void* operator new(std::size_t bytes) { return detail::take_block(bytes); }
  static void operator delete(void* block) { detail::give_block(block, sizeof(Batch)); }

  DurableShard& shard;
  std::vector<store::EntityWrite> writes;  // those that are not in flight
  Cached<std::weak_ptr<Record>> records;   // of those in flight, and then of these
  core::Barrier barrier = 0;               // of the output that waits for it; 0 once that has ended
  UsageShare usage;
  bool release = false;  // it ends the lease
  CommitLane lane = CommitLane::small;
  std::vector<MessageTrace> traces;  // of the sampled messages that wait for it
  Time sent = kNever;
};

struct DurableShard {
  struct Hash {
    std::size_t operator()(std::string_view id) const { return quick_hash(id, secret); }
    std::uint64_t secret = 0;
  };
  using Records =
      tsl::robin_map<std::string_view, std::shared_ptr<Record>, Hash, std::equal_to<>,
                     std::allocator<std::pair<std::string_view, std::shared_ptr<Record>>>, true>;

  DurableShard(EntityShard& of, std::uint64_t secret) : entities(of), records(0, Hash{secret}) {}
  [[nodiscard]] const std::string& type() const { return entities.kind.info->name; }
  [[nodiscard]] bool has_queues() const { return type() == wire::kEnqueue; }
  [[nodiscard]] store::Fence fence() const {
    return {type(), number, epoch, owner, timeline.number};
  }
  [[nodiscard]] CommitLane lane() const { return open == nullptr ? CommitLane::small : open->lane; }
  [[nodiscard]] bool serves() const { return epoch != 0 && !releasing; }
  // Whether the sender is on another timeline, so that one of the two may remember lost commits.
  [[nodiscard]] bool diverges(const wire::Headers& headers) const {
    const auto [its_database, its_number] = headers.timeline;
    return its_number != 0 && its_database == timeline.database && its_number != timeline.number;
  }

  EntityShard& entities;
  std::uint32_t number = 0;            // in the store; a split or merge changes it between leases
  std::uint64_t epoch = 0;             // 0: no lease
  std::uint64_t owner = 0;             // this node, once it has had a lease
  store::Timeline timeline;            // of the lease
  Time confirmed_until{};              // the lease has surely not expired before this
  Time valid_until{};                  // for reads from memory
  std::uint32_t database = 0;          // of its lease, or of the last attempt to get one
  bool following = false;              // that database refused the lease; the shard may have moved
  bool passed_over = false;            // its open batch had to wait, and is in no queue
  bool knows_releases = false;         // under this lease; see DurableRuntime::check_releases
  std::uint64_t awaited_read = 0;      // for that
  std::uint64_t awaited_registry = 0;  // likewise for SubscriptionPort::may_serve
  std::uint64_t awaited_lapse = 0;     // and for the lapse of its type
  bool wanted = false;
  bool acquiring = false;
  bool releasing = false;
  bool pinned = false;
  std::uint32_t failures = 0;  // consecutive failed commits
  Time acquire_at{};           // after the last of them
  Time asks_again_at{};        // after a lease that it could not use
  Time asked_at{};             // for its lease, the last time
  store::Owner holder;         // who had the lease at the last attempt
  std::string refusal;         // of that attempt
  bool contested = false;      // it met the lease, layout or partition map of another node
  // Unless it is 0, this node's map must be stored first, under at least this version.
  std::uint64_t next_map = 0;
  Records records;
  Record* last_found = nullptr;  // each turn needs its record several times
  // By entity, until its next turn. One for each open ask at most.
  std::map<std::string, std::vector<Changes::Reply>> late_replies;
  std::map<std::string, std::vector<Send>, std::less<>> late_sends;  // likewise until then
  std::unique_ptr<Batch> open;
  std::size_t last_writes = 0;  // of the batch before it
  Batch* sent = nullptr;
  std::unique_ptr<Batch> bounced;  // `sent`, until it can go to the shard's new database
};

class DurableTable {
 public:
  DurableTable(DataContext& context, Outputs& outputs, Tracer& tracer, bool has_lanes)
      : context_(context),
        outputs_(outputs),
        tracer_(tracer),
        large_bytes_(has_lanes ? context.config.large_value_bytes : SIZE_MAX) {}

  // It is set before the first pass.
  void set_subscriptions(SubscriptionPort& port) { subscriptions_ = &port; }
  [[nodiscard]] SubscriptionPort& subscriptions() const { return *subscriptions_; }

  DurableShard& shard(EntityShard& entities) {
    if (entities.durable == nullptr)
      entities.durable = &shards_.emplace_back(entities, context_.config.id_secret);
    return *entities.durable;
  }
  [[nodiscard]] std::deque<DurableShard>& shards() { return shards_; }
  [[nodiscard]] const std::deque<DurableShard>& shards() const { return shards_; }

  // A new one is not loaded.
  static Record& record(DurableShard& shard, std::string_view id) {
    const bool again = shard.last_found != nullptr && same_text(shard.last_found->id, id);
    return again ? *shard.last_found : find_record(shard, id);
  }
  StoredHistory& history(Record& record, const std::vector<std::string>& loaded = {});
  Mail& mail(Record& record);
  void cache_events(Record& record) {
    if (record.events == nullptr) record.events = std::make_unique<EventCache>(cached_events_);
  }
  // Has `evict` look at the record.
  void may_evict(Record& record) { idle_.push_back(record.weak_from_this()); }
  void evict();
  // Spares a redelivery the reading of the entity. Only the latest few records stay for that.
  void retain(Record& record);
  // Ends the record, and takes its write out of the open batch. No other write of it may be open.
  static void forget(Record& record);

  // Both put the shard into the next commit. `bytes`: what the caller adds to the write.
  Batch& batch(DurableShard& shard);
  store::EntityWrite& write(Record& record, std::size_t bytes);
  // Removes an outbox message. `recent`: the open write may have a copy of it.
  void unwrite(Record& sender, std::uint64_t sequence, bool recent);
  // The shard's open batch has a state or an event of this size.
  void note_value(DurableShard& shard, std::size_t bytes) {
    if (bytes >= large_bytes_ &&
        std::exchange(shard.open->lane, CommitLane::large) != CommitLane::large)
      queue(shard);
  }
  // The call joins the next commit, with its operation id.
  void hold(Record& record, CallPtr call);
  // `done` gets true once the shard's finished turns are committed, and the store has confirmed the
  // lease after this call. `bytes`: what it holds until then.
  void check_lease(DurableShard& shard, std::size_t bytes, Send done) {
    Batch& check = batch(shard);
    check.usage.add(1, bytes);
    shard.entities.output.queue.hold(check.barrier, HeldSend{std::move(done), 0});
  }
  // Tells Outputs how the batch has ended.
  void end(Batch& batch, Errc code, std::string_view why = {}) {
    for (MessageTrace& trace : batch.traces) tracer_.record(trace, batch.sent, why);
    if (batch.barrier != 0)
      outputs_.end(batch.shard.entities.output, std::exchange(batch.barrier, 0), code, why);
  }
  // Starts a child of the span, which ends with the shard's open batch.
  void trace_commit(DurableShard& shard, const TraceSpan& message);
  [[nodiscard]] bool has_batches(std::uint32_t database, CommitLane lane) const {
    return !commits_[database].batched[static_cast<std::size_t>(lane)].empty();
  }
  // Oldest first, until they have `bytes`. May include shards whose batch has ended since.
  std::vector<DurableShard*> take_batched(std::uint32_t database, CommitLane lane,
                                          std::size_t bytes = SIZE_MAX);
  void queue(DurableShard& shard) {
    commits_[shard.database].batched[static_cast<std::size_t>(shard.lane())].push_back(&shard);
  }

  // Those that shards have been assigned to are numbered below this.
  [[nodiscard]] std::uint32_t databases() const {
    return static_cast<std::uint32_t>(commits_.size());
  }
  void assign(DurableShard& shard, std::uint32_t database);

  // The limits apply to each database. This is the most that any has.
  [[nodiscard]] Usage uncommitted() const;
  [[nodiscard]] const Usage& outbox() const { return outbox_; }
  // Stored tells count apart, so that they cannot keep entities from telling.
  [[nodiscard]] const Usage& enqueued() const { return enqueued_; }
  [[nodiscard]] bool full(std::uint32_t database) const {
    const Usage& held = commits_[database].uncommitted;
    return held.items >= context_.config.buffered_messages ||
           held.bytes >= context_.config.buffered_bytes;
  }
  [[nodiscard]] bool all_full() const;

 private:
  static Record& find_record(DurableShard& shard, std::string_view id);

  struct NextCommit {
    Usage uncommitted;
    std::array<std::vector<DurableShard*>, 2> batched;  // by lane
  };

  DataContext& context_;
  Outputs& outputs_;
  Tracer& tracer_;
  SubscriptionPort* subscriptions_ = nullptr;
  const std::size_t large_bytes_;
  Usage outbox_, enqueued_, hashes_, cached_events_;
  std::deque<NextCommit> commits_{1};  // by database
  std::deque<DurableShard> shards_;
  std::vector<std::weak_ptr<Record>> idle_;
  std::deque<std::weak_ptr<Record>> retained_;
};

}  // namespace shardbus::runtime

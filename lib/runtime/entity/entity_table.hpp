// The state of the entity runtime: types, shards, entities, their mailboxes, and which are ready.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/block_cache.hpp"
#include "core/scheduler/commit_window.hpp"
#include "core/scheduler/queue_meter.hpp"
#include "core/shard/usage_order.hpp"
#include "core/traffic/sampler.hpp"
#include "runtime/calls/memory_history.hpp"
#include "runtime/catalog/catalog.hpp"
#include "runtime/entity/carried_fields.hpp"
#include "runtime/entity/cell_map.hpp"
#include "runtime/entity/entity_messenger.hpp"
#include "runtime/entity/handler_scope.hpp"
#include "runtime/entity/meters.hpp"
#include "runtime/entity/method_sampler.hpp"
#include "runtime/entity/nested_calls.hpp"
#include "runtime/entity/storage_ports.hpp"
#include "runtime/entity/turn.hpp"
#include "runtime/entity/watch_port.hpp"

namespace shardbus::runtime {

struct DurableShard;

// What a busy entity needs. Reused, so that a steady flow of messages allocates nothing.
struct Work {
  static constexpr std::uint32_t kRunMax = 1024;
  struct Wake {
    std::shared_ptr<Turn> turn;
    std::coroutine_handle<> task;
  };
  // What the scheduler notes beside the entity's state.
  struct Hints {
    bool use_counted = false;  // its activation counted as the use by the next message
    bool may_have_reentrant = false, may_have_admitted = false, may_have_chained = false;
    std::uint64_t moved_timers = 0;  // while starting: the last serial from before
    bool may_have_nested = false;
    bool had_grant = false;  // its activation has waited in a host's queue
    // Sequence numbers of the last messages that a caller and a handler wait for.
    std::uint64_t last_ask = 0, last_chained = 0;
    Time last_deadline{};  // of that ask
    Time search_due{};     // for asks that will not reach the head of the mailbox in time
    // Turns that wait in a worker behind the one that it runs, and the expected time of all.
    std::uint32_t followers = 0;
    Duration planned{};
    bool answers_ports = false;         // and its move waits for that
    std::uint32_t run_limit = kRunMax;  // lower after a worker has skipped part of a run
    Time probed{};
    // Why its next message cannot go. The Watchdog has the scheduler try again.
    enum class Waits : std::uint8_t { no, for_reader, for_suspect, for_version, for_method };
    Waits waits = Waits::no;
    Time reviewed{};  // for messages that cannot wait any longer
  };

  [[nodiscard]] QueueSize queued() const { return {mailbox.size(), mailbox.bytes()}; }
  [[nodiscard]] bool lacks_host() const;
  [[nodiscard]] std::size_t pipelined() const { return hints.followers; }
  // Whether such a turn may start beside those in progress. A read must not overtake a follower.
  [[nodiscard]] bool overlaps(MethodAccess access) const {
    return state.admits(access) && (hints.followers == 0 || access == MethodAccess::reentrant);
  }
  // A message is as urgent as any that waits behind it.
  [[nodiscard]] core::WorkClass class_from(const Letter& next_message) const {
    if (next_message.sequence <= hints.last_chained || next_message.progress.admitted)
      return core::WorkClass::awaited;
    return next_message.sequence <= hints.last_ask ? core::WorkClass::ask
                                                   : core::WorkClass::background;
  }
  // In the mailbox, or in a turn that waits for a handler thread.
  [[nodiscard]] Letter* first_unstarted() const {
    const bool waits = !turns.empty() && !turns.back()->letters.empty() && !turns.back()->started();
    return waits ? turns.back()->letters.front() : mailbox.front();
  }

  Work* next = nullptr;
  EntityShard* shard = nullptr;
  Cell* cell = nullptr;  // null while unused
  bool ready = false;
  bool involved = false;  // in more than plain inline messages
  Letters mailbox;
  CachedList<std::shared_ptr<Turn>> turns;  // in progress, oldest first
  CachedList<Wake> wakes;
  EntityState state;  // this and the rest only if it is `involved`
  Hints hints;
  core::Line<Work>::Place place;            // see Dispatcher
  std::unique_ptr<core::QueueMeter> meter;  // see LoadShedder
};

// What handler threads need of a type. They may outlive the data plane.
struct LocalType {
  EntityType definition;
  std::string node_name;
  NodeKey node;
  std::function<Time()> clock;
};

struct EntityKind {
  struct Used {
    EntityShard* shard = nullptr;
    Cell* cell = nullptr;
  };

  [[nodiscard]] const LifecycleOptions& options() const { return behaviour.lifecycle; }
  [[nodiscard]] bool is_singleton(std::string_view id) const {
    return std::ranges::find(options().singletons, id) != options().singletons.end();
  }
  // The hold lapses unless it is renewed, in case that the host which is stopping dies.
  void hold_timers(Time now) { timers_held_until = now + std::chrono::seconds(2); }

  const TypeInfo* info = nullptr;
  std::shared_ptr<const LocalType> local;  // null: hosted by workers, if at all
  Behaviour behaviour;
  DurablePort* durable = nullptr;  // each is set if the behaviour needs it
  RememberPort* remember = nullptr;
  core::Sampler timings{32};
  bool was_stored = false;  // either has ever been
  bool was_remembered = false;
  bool starts_in_turn = false;  // a plain inline call cannot activate an entity
  bool passivates = false;
  bool yields_memory = false;        // see MemoryEviction
  bool has_special_methods = false;  // with an option that a plain inline call would ignore
  bool overlaps = false;             // has methods that are not exclusive
  bool reentrant = false;
  bool routes = false;        // it is local, and a message may need a node with another release
  bool mixed_flags = false;   // its workers differ in the options of a method
  bool worker_hooks = false;  // one of its workers has declared a deactivation hook
  bool worker_activation_hook = false;  // likewise
  bool owes_hooks = false;  // the node has left, and deactivates its entities before it stops
  bool congested = false;   // see LoadShedder
  std::vector<std::string> callers;  // the types whose entities have called it on this node
  std::uint64_t entity_tells = 0;    // that have arrived, other than through an outbox
  std::uint64_t inputs = 0;          // messages from clients, outboxes and timers
  Time timers_held_until{};          // so that they cause no more work for hosts that stop
  std::vector<std::unique_ptr<EntityShard>> shards;  // made on first use, and then kept
  core::UsageOrder<Used> usage;
  TypeStats totals;
  NestedCalls nested;
  MethodTable methods;
  MethodSampler sampler;
  std::shared_ptr<MemoryHistory> history;
  QueueSize queued;         // its part of the backlog, without the excess
  PartitionMap stored_map;  // the last one for which the store refused a lease
};

struct DrainProgress {
  Time advanced{};
  Time reported{};  // to the coordinator
  // Only a new minimum is progress: a stuck handler can restart its neighbours forever.
  std::size_t fewest_active = 0;
  std::uint32_t extensions = 0;
  // For entities that were called during the drain: the deactivation hooks that led to that.
  std::map<std::string, wire::CallChain, std::less<>> woken_by{};
  std::vector<std::uint64_t> needed_calls{};  // see note_needed
  Time examined{};                            // for long handlers
  Time handler_seen{};                        // when that last found one
  Time awaited_lease = kNever;                // so that each pass asks for its release once
  Time recheck{};         // while its time is up, but its worker has unread messages
  Time cancelled{};       // when its workers were last told to start no queued turn
  bool waiting = false;   // for a handler that a graceful stop lets finish
  bool overdue = false;   // one has outlasted handoff_timeout
  bool optional = false;  // for a split or merge, which any worker can go back on
  std::string put_off{};  // why the move has to wait; empty: it need not
};

// How long a move that can wait holds up a shard for a handler.
struct MovePatience {
  bool applies = false;  // to the move in progress
  Duration limit{};
  std::uint64_t blamed = 0;  // the turn or kept port that put off the last one
};

// What a shard would lose with its last host.
struct Remains {
  void add(const Remains& more) {
    tells += more.tells;
    states += more.states;
  }

  std::uint64_t tells = 0, states = 0;
};

struct EntityShard {
  // All but the first drain it. Then it moves to another node, changes its host on this one, or
  // ends with nowhere to go. An arriving one is not owned yet, and only loads its states.
  enum class Mode : std::uint8_t { serving, moving, rehosting, closing, arriving };

  EntityShard(EntityKind& of, ShardId number, std::uint64_t secret)
      : kind(of), id(number), cells(secret) {}

  [[nodiscard]] std::uint64_t key() const {
    return std::uint64_t{kind.info->index} << 32 | id.value;
  }
  [[nodiscard]] bool draining() const { return mode != Mode::serving; }
  [[nodiscard]] bool local() const { return gate != nullptr; }
  Cell& cell(std::string_view entity) {
    Cell* const known = cells.find(entity);
    return known != nullptr ? *known : cells.add(Cell::make(entity));
  }

  EntityKind& kind;
  ShardId id;
  Mode mode = Mode::serving;
  Pause pause = Pause::none;
  bool direct = false;  // serving, with handlers that run inside the pass
  bool strict = false;
  bool scheduled = false;
  bool untracked = false;      // its worker speaks protocol 1.0 and manages the entities itself
  bool releasing = false;      // such a worker has yet to return it
  bool sealed = false;         // its states are being sent, so no message may run
  bool faulted = false;        // a save has failed during this move
  std::uint32_t database = 0;  // of a durable one
  ShardMeters load;
  std::size_t active = 0;
  std::size_t turns = 0;
  std::size_t dormant = 0;
  Time draining_since{};
  DrainProgress progress;
  MovePatience patience;
  Time paused_since{};
  Remains reported;            // by a worker that ran out of time, here or on a former owner
  Backend* backend = nullptr;  // null while the shard is not on this node
  Backlog* backlog = nullptr;
  DurableShard* durable = nullptr;  // once it has needed a lease
  WatchPort* watched = nullptr;     // while any of its entities may be
  EntityShard* next = nullptr;
  LinkedQueue<Work> ready;
  std::shared_ptr<EntityMessenger> gate;
  ShardOutput output;
  CarriedFields carried;
  std::unique_ptr<HandlerEnvironment> environment;  // of inline calls
  CellMap cells;                                    // last: destructors may use the gate
};

inline bool Work::lacks_host() const {
  return shard->pause == Pause::no_host || hints.waits > Hints::Waits::for_suspect;
}

// The error for a type that has been hosted.
inline Status no_worker_hosts(const std::string& type) {
  return Status(Errc::no_such_type,
                "no worker hosts " + type + "; start one, or a node that hosts the type")
      .with_cause(kCauseNoWorker);
}

// "type=... id=...", for logs.
std::string describe(const EntityShard& shard, const Cell& cell);
LetterTraits traits_of(const EntityKind& kind, const std::vector<MethodOptions>& methods,
                       const wire::Message& message);
inline LetterTraits traits_of(const EntityKind& kind, const wire::Message& message) {
  return traits_of(kind, kind.behaviour.methods, message);
}

class EntityTable {
 public:
  // `pooled`: local handlers run on other threads.
  EntityTable(DataContext& context, Outputs& outputs, std::weak_ptr<NodeMessenger> node,
              bool pooled);

  void set_backends(Backend& local, Backend& remote) {
    local_ = &local;
    remote_ = &remote;
  }
  // Either may be null.
  void set_storage(DurablePort* durable, RememberPort* remember) {
    durable_ = durable;
    remember_ = remember;
  }
  [[nodiscard]] DurablePort* durable() const { return durable_; }
  [[nodiscard]] RememberPort* remember() const { return remember_; }
  [[nodiscard]] const auto& completions() const { return inlet_->completions; }
  [[nodiscard]] bool pooled() const { return pooled_; }
  [[nodiscard]] Host& own_host() { return own_host_; }

  // --- types and shards ---
  EntityKind& kind(const TypeInfo& type);
  [[nodiscard]] std::deque<EntityKind>& kinds() { return kinds_; }
  // Binds it to a backend if it has none.
  EntityShard& shard(const TypeInfo& type, ShardId id);
  // By EntityShard::key.
  EntityShard& shard(std::uint64_t key) { return *kinds_[key >> 32].shards[key & UINT32_MAX]; }
  void bind(EntityShard& shard);
  // For a shard of this process.
  void open_gate(EntityShard& shard);
  [[nodiscard]] Backlog& backlog_of(const EntityKind& kind);
  // Those that are bound.
  [[nodiscard]] std::vector<EntityShard*> shards();

  // --- entities ---
  // Marks it as involved.
  Work& work(EntityShard& shard, Cell& cell) {
    Work& found = plain_work(shard, cell);
    found.involved = true;
    return found;
  }
  Work& plain_work(EntityShard& shard, Cell& cell) {
    if (cell.work != nullptr) return *cell.work;
    if (free_work_ == nullptr) free_work_ = works_.emplace_back(std::make_unique<Work>()).get();
    cell.work = std::exchange(free_work_, free_work_->next);
    cell.work->shard = &shard;
    cell.work->cell = &cell;
    used_ = true;
    return *cell.work;
  }
  // It must have no messages or turns, and must not be ready.
  void release(Work& work) {
    if (std::exchange(work.involved, false)) {
      work.place.leave();
      work.meter.reset();
      work.state = {};
      work.hints = {};
    }
    std::exchange(work.cell, nullptr)->work = nullptr;
    work.next = std::exchange(free_work_, &work);
  }
  // Frees what an entity no longer needs, including the cell of an inactive one.
  void tidy(Work& work);
  // Includes unused ones. References stay valid until `shrink`.
  [[nodiscard]] const std::vector<std::unique_ptr<Work>>& works() const { return works_; }
  // Returns spare memory if there is much, or nothing used it since the last call.
  void shrink(std::size_t busy);

  // --- messages ---
  std::unique_ptr<Letter> make_letter(EntityShard& shard, std::uint64_t sender,
                                      const wire::Message& message, Time deadline);
  static void uncount(Letter& letter) {
    --letter.backlog->messages;
    letter.backlog->bytes -= letter.bytes;
    recount(letter, nullptr);
  }
  // A mailbox or a type that holds less than this is not to blame for a full backlog.
  [[nodiscard]] bool has_share(QueueSize size) const { return size.reaches(share_); }
  void enqueue(Work& work, std::unique_ptr<Letter> letter) {
    if (has_share(work.queued())) recount(*letter, &letter->backlog->excess);
    work.mailbox.push(std::move(letter));
  }
  void recycle(std::unique_ptr<Letter> letter);
  // Records what the scheduler must know about a special message in this mailbox.
  static void note(Work& work, const Letter& letter);
  [[nodiscard]] Backlog& local_backlog() { return local_backlog_; }
  [[nodiscard]] Backlog& remote_backlog() { return remote_backlog_; }
  // Separate, so that a store outage does not affect other types.
  [[nodiscard]] Backlog& durable_backlog() { return durable_backlog_; }
  // Likewise, so that an outage of one database does not affect the shards of the others.
  [[nodiscard]] Backlog& durable_backlog(std::uint32_t database) {
    if (database == 0) return durable_backlog_;
    const Backlog empty{durable_backlog_.message_limit, durable_backlog_.byte_limit};
    return database_backlogs_.try_emplace(database, empty).first->second;
  }
  [[nodiscard]] bool any_reaches(QueueSize limit) const {
    for (const auto& [database, backlog] : database_backlogs_) {
      if (backlog.size().reaches(limit)) return true;
    }
    return local_backlog_.size().reaches(limit) || remote_backlog_.size().reaches(limit) ||
           durable_backlog_.size().reaches(limit);
  }
  [[nodiscard]] bool half_full() const { return any_reaches(half_); }

  // --- round robin over shards, and over the entities of each ---
  void schedule(Work& work) {
    if (std::exchange(work.ready, true)) return;
    work.shard->ready.push(work);
    schedule(*work.shard);
  }
  void schedule(EntityShard& shard) {
    if (shard.pause == Pause::none && !std::exchange(shard.scheduled, true)) ready_.push(shard);
  }
  [[nodiscard]] LinkedQueue<EntityShard>& ready() { return ready_; }
  void pause(EntityShard& shard, Pause why);
  void unpause(EntityShard& shard);
  void unpause(Pause why);

  // --- the Watchdog's next look at busy entities ---
  void sweep_by(Time time) { next_sweep_ = std::min(next_sweep_, time); }
  void set_next_sweep(Time time) { next_sweep_ = time; }
  [[nodiscard]] Time next_sweep() const { return works_.empty() ? kNever : next_sweep_; }

 private:
  static void recount(Letter& letter, QueueSize* into) {
    --letter.share->messages;
    letter.share->bytes -= letter.bytes;
    if (into == nullptr) return;
    letter.share = into;
    ++into->messages;
    into->bytes += letter.bytes;
  }

  DataContext& context_;
  std::weak_ptr<NodeMessenger> node_;
  std::shared_ptr<EntityMessenger::Inlet> inlet_;
  bool pooled_;
  bool used_ = false;
  Host own_host_;
  Backend* local_ = nullptr;
  Backend* remote_ = nullptr;
  DurablePort* durable_ = nullptr;
  RememberPort* remember_ = nullptr;
  Backlog local_backlog_, remote_backlog_, durable_backlog_;
  std::map<std::uint32_t, Backlog> database_backlogs_;
  QueueSize share_, half_;        // of the buffer limit
  std::deque<EntityKind> kinds_;  // by TypeInfo::index
  std::vector<std::unique_ptr<Work>> works_;
  Work* free_work_ = nullptr;
  std::vector<std::unique_ptr<Letter>> free_letters_;
  std::uint64_t sequence_ = 0;
  LinkedQueue<EntityShard> ready_;
  std::vector<EntityShard*> paused_;
  Time next_sweep_{};
};

// Empty messages count too, so that a limit on bytes also limits their number.
inline constexpr std::size_t kLetterOverhead = 32;

}  // namespace shardbus::runtime

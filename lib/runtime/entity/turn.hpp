// Queued messages, the turns that handle them, and the backends that run turns.
#pragma once

#include <coroutine>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/model/behaviour.hpp"
#include "core/scheduler/fair_queue.hpp"
#include "core/shard/mailbox.hpp"
#include "runtime/calls/call.hpp"
#include "runtime/calls/kept_ports.hpp"
#include "runtime/entity/cell.hpp"
#include "runtime/entity/handler_scope.hpp"
#include "runtime/entity/kept_message.hpp"
#include "runtime/entity/method_table.hpp"
#include "runtime/shared/backlog.hpp"
#include "runtime/shared/tell_name.hpp"

namespace shardbus::runtime {

struct EntityKind;
struct EntityShard;

// A pool of a worker, or this process, and the entities that wait for it.
struct Host {
  explicit Host(std::uint32_t size = 0) : slots(size) {}

  core::Slots slots;
  core::FairQueue<Work> queue;
  bool contended = false;  // no entity passes its queue
};

struct LetterTraits {
  enum class Kind : std::uint8_t { message, activate, passivate };
  Kind kind = Kind::message;
  MethodAccess access = MethodAccess::exclusive;
  bool special = false;  // the method or a header rules out a plain inline call
  bool waits = false;
  bool chained = false;  // a handler is waiting for the reply
  bool has_operation = false;
  bool outbox = false;  // a tell that is sent as an ask, to be acknowledged
  bool event = false;   // from a subscription, which also sets `outbox`
  bool reminder = false;
  bool suspect = false;        // a worker has died while it ran
  bool prime_suspect = false;  // several have
  bool traced = false;
  bool coalesce = false;
  bool cancellable = false;
  bool not_a_read = false;  // although its caller allows only that
  bool nested = false;      // a handler of its own type waits for it, under max_concurrency
  bool adaptable = false;   // its headers say how to adapt its payload for a defined type
  std::uint16_t batch = 0;
};

// An accepted message, until its turn ends.
struct Letter {
  // What happened to it since it was accepted.
  struct Progress {
    std::uint64_t tick = 0;            // serial of the timer that sent it
    std::uint64_t operation_slot = 0;  // the reply goes here, to be cached or held
    Time give_up{};                    // set while its shard is paused
    MethodLoad* method = nullptr;      // once it has been looked up
    bool admitted = false;             // runs although its shard is draining
    bool lacks_host = false;           // it has waited for another release
    bool cancelled = false;            // after its turn was opened
  };

  [[nodiscard]] const wire::Message& message() const { return kept.message(); }
  [[nodiscard]] TellName name() const;
  // 0 unless it came from a client's session.
  [[nodiscard]] std::uint32_t client() const { return wire::client_tag(message().flags); }
  [[nodiscard]] bool may_keep_port() const;
  // Directly or through its outbox. Such messages have no order with those of clients.
  [[nodiscard]] bool is_from_entity() const;
  // Whether a callback or background task of an entity has asked, rather than a handler.
  [[nodiscard]] bool is_background_ask() const {
    return (message().flags & wire::kFlagFromEntity) != 0 && kept.asker() != kNoNode &&
           !traits.chained && !traits.outbox;
  }
  [[nodiscard]] bool is_timer_or_reminder() const { return progress.tick != 0 || traits.reminder; }
  [[nodiscard]] bool is_save_request() const { return message().method == kSaveMethod; }
  MethodLoad& method() {
    if (progress.method == nullptr) look_up_method();
    return *progress.method;
  }
  void look_up_method();
  // A sender's tell to a durable entity, which outlasts an outage of its workers or its store.
  [[nodiscard]] bool is_durable_tell() const;
  [[nodiscard]] store::OutboxMessage copy() const;
  [[nodiscard]] Caller caller() const {
    return {{kept.asker().value, kept.slot()}, kept.deadline()};
  }
  [[nodiscard]] ReplyAddress reply_address(NodeKey self) const {
    if (progress.operation_slot != 0) return {self.value, progress.operation_slot};
    return caller().address;
  }
  [[nodiscard]] bool expired(Time now) const {
    return kept.deadline() <= now && kept.asker() != kNoNode;
  }

  Letter* next = nullptr;
  std::uint64_t sequence = 0;
  EntityKind* kind = nullptr;
  Backlog* backlog = nullptr;
  QueueSize* share = nullptr;  // of its type, or the backlog's excess
  std::size_t bytes = 0;       // as counted in both
  Time queued{};
  LetterTraits traits;
  Progress progress;
  KeptMessage kept;
  std::unique_ptr<MessageTrace> trace;
  CallPtr call;  // during its turn, if it needs a record
};
using Letters = core::Mailbox<Letter>;

// Backends derive from it. A backend may keep it after it is closed, but must then not use `shard`.
struct Turn {
  enum class Kind : std::uint8_t { activate, invoke, deactivate };
  // Its part of a host that has declared its slots.
  struct Claim {
    Host* host = nullptr;
    MethodLoad* method = nullptr;
    core::Slots::Claim slot;
    Duration planned{};
    bool found_idle = false, released = false, recalled = false;
  };

  Turn() = default;
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;
  virtual ~Turn() = default;

  // False while it is known to be waiting for a thread.
  [[nodiscard]] virtual bool started() const { return true; }
  [[nodiscard]] std::string_view payload_of(const Letter& letter) const {
    return narrowed == nullptr ? letter.message().payload : std::string_view(narrowed->at(&letter));
  }
  // For logs.
  [[nodiscard]] std::string_view method() const {
    if (kind == Kind::invoke) return letters.front()->message().method;
    return kind == Kind::activate ? "(activation)" : "(deactivation)";
  }

  Kind kind = Kind::invoke;
  MethodAccess access = MethodAccess::exclusive;
  StopReason reason = StopReason::moved;
  bool concurrent = false;  // overlaps with the entity's other turns instead of following them
  bool follows = false;     // it waits in its worker, behind the entity's first turn
  bool followed = false;    // at any time
  bool activates = false;
  // It leaves the object dormant: an activation only loads it, a deactivation only saves it.
  bool keeps = false;
  bool resumes = false;  // activates a dormant object
  bool reloads = false;  // replaces the object of an active entity; see Reloads
  bool expedited = false;
  bool logged_slow = false;
  bool closed = false;  // completed or abandoned
  std::uint64_t number = 0;
  EntityShard* shard = nullptr;
  Cell* cell = nullptr;
  Letters letters;
  Letters sharers;                           // of a coalesced read; its call answers them
  std::shared_ptr<const std::string> state;  // to load
  std::unique_ptr<DurableTurn> durable;
  std::unique_ptr<std::map<const Letter*, std::string>> narrowed;  // see narrow_payloads
  Time since{};
  Time began = kNever;       // exact; set only if it is timed or traced
  std::uint32_t weight = 0;  // as a sample of EntityKind::timings
  Claim claim;
};

// Why a shard cannot start a turn. `entity` concerns only one, and never pauses its shard.
enum class Pause : std::uint8_t { none, no_lease, no_credit, no_host, no_store, entity };

// Outbox messages whose host died while they ran are suspected of having killed it.
// `rolled_back`: the host is alive, and the database has refused the entity's changes.
// `stuck`: the host is alive, and the entity's handlers may never end.
enum class HostFate : std::uint8_t { alive, died, rolled_back, stuck };
struct LostHost {
  HostFate fate = HostFate::alive;
  WorkerTag session{};  // of one that has died, unless its return would not excuse the message
};

// Keeps an abandoned handler's place under its type's max_concurrency. It may be null.
using Permit = std::shared_ptr<const void>;

// The start of the reason for abandoning the turns of a worker whose session has ended.
inline constexpr std::string_view kWorkerGone = "the worker that had the message is gone";

// Runs turns, and reports each to Turns::submit, during `start` or later.
class Backend {
 public:
  virtual ~Backend() = default;

  // Whether the shard could start a turn now.
  virtual Pause check(EntityShard& /*shard*/) { return Pause::none; }
  // Chooses the host of a prepared entity's next turn, after `check`. Unless it returns `none`, it
  // may have refused queued messages, including `letter`.
  virtual Pause route(Work& work, Letter* letter) = 0;
  // That of the host that `route` has chosen; 0 if it has no description.
  virtual std::uint64_t routed_release(const EntityShard& shard) = 0;
  // The one that `route` has chosen for the message.
  virtual Host& host(const Letter& letter) = 0;
  // Calls with the same result wait for the same handlers.
  virtual std::uint64_t queue_of(const EntityShard& shard, std::string_view method) = 0;
  // What a call reserves before its method has replied, if the host's slots do not bound such
  // calls.
  [[nodiscard]] virtual std::size_t assumed_reply_bytes() const { return 0; }
  // Whether that host takes so many bytes of messages in the turn.
  virtual bool may_batch(const EntityShard& /*shard*/, std::size_t /*bytes*/) { return true; }
  virtual std::shared_ptr<Turn> make_turn(EntityShard& shard) = 0;
  virtual void start(const std::shared_ptr<Turn>& turn) = 0;
  // Completes the entity's turns that have not started as skipped, now or later.
  virtual void cancel(Cell& cell) = 0;
  // Nobody waits for the invocation: it does not start, or its handler is signalled.
  virtual void abort(const std::shared_ptr<Turn>& turn) = 0;
  // The runtime no longer waits for the turn. Its code may still be using `cell`, and the backend
  // keeps `permit` for that long.
  virtual void abandon(Turn& turn, const std::shared_ptr<Cell>& cell, const Permit& permit) = 0;

  // Whether a message may be sent behind the entity's turns in progress.
  virtual bool may_follow(Work& /*work*/, Letter& /*letter*/) { return false; }
  // Has the turn completed as skipped, unless it has started.
  virtual void recall(const Turn& /*turn*/) {}
  virtual void resume(const std::shared_ptr<Turn>& /*turn*/, std::coroutine_handle<> /*task*/) {}
  // Whether older handlers may be keeping it from a thread, unseen by this node.
  virtual bool may_be_queued(const Turn& /*turn*/) { return false; }
  // Another handler is waiting for this entity.
  virtual void expedite(Cell& /*cell*/) {}
  // Saves a state without a turn, where that is safe. False: it is not.
  virtual bool salvage(EntityShard& /*shard*/, Cell& /*cell*/,
                       std::shared_ptr<const std::string>& /*state*/) {
    return false;
  }
  // The entity is neither active nor dormant any more.
  virtual void forget(Cell& /*cell*/) {}

  // All its entities are being discarded, and will answer none of the ports that they kept.
  virtual void interrupt(EntityShard& /*shard*/, std::string_view /*why*/) {}
  // The shard starts to drain; see EntityShard::releasing.
  virtual void drain(EntityShard& /*shard*/) {}
  // Whether a shard that has drained to change its host should stay a little longer.
  virtual bool keeps(const EntityShard& /*shard*/) { return false; }
  // Identifies the worker that runs the shard; 0: none does.
  virtual std::uint64_t worker_of(const EntityShard& /*shard*/) { return 0; }
  // Whether no host can take the shard before that worker has finished all its handlers.
  virtual bool awaits_its_worker(const EntityShard& /*shard*/) { return false; }
  // Whether its host is stopping, and will end the handlers at its own deadline.
  virtual bool host_leaves(const EntityShard& /*shard*/) { return false; }
  // What the host of this active entity has declared, and how long its stop can wait for ports.
  virtual std::optional<Duration> port_wait(const EntityShard& shard, const Cell& cell);
  virtual PortLimits port_limits(const Cell& /*cell*/) { return {}; }
  // Whether a host may yet read and start open turns, or messages that were sent until then. It is
  // asked to confirm that it has read them.
  virtual bool may_start_unread(const EntityShard& /*shard*/, Time /*sent_until*/) { return false; }
  // Tells the hosts to start no queued turn of the entities that have got one `since`. False if
  // there is no such entity.
  virtual bool cancel_queued(const EntityShard& /*shard*/, Time /*since*/) { return false; }
  // Whether the shard's host can keep dormant objects, and will go on hosting it.
  virtual bool keeps_objects(const EntityShard& shard) = 0;
  // Whether its host can serve again after half a drain, from kept objects or saved states.
  virtual bool can_resume(const EntityShard& shard) { return keeps_objects(shard); }
  // Picks a host to load the states of an arriving shard, if there is one. `large`: a state exceeds
  // a payload. False: its hosts cannot take that.
  virtual bool prepare_host(EntityShard& /*shard*/, bool /*large*/) { return true; }
  enum class Ending : std::uint8_t { drained, timed_out, fenced, unhosted };
  // The shard leaves its host.
  virtual void detach(EntityShard& /*shard*/, Ending /*ending*/) {}
};

}  // namespace shardbus::runtime

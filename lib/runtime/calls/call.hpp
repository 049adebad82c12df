// The record of one call on its owner, and the history that recognises its repeats.
#pragma once

#include "base/model/changes.hpp"
#include "core/scheduler/reply_budget.hpp"
#include "runtime/calls/port_use.hpp"
#include "wire/headers.hpp"

namespace shardbus::runtime {

class CallHistory;

struct Caller {
  ReplyAddress address;
  Time deadline = kNever;
};

// Of an outbox message whose sender counts its attempts.
struct Attempt {
  wire::Tries tries;
  std::optional<std::chrono::milliseconds> backoff;  // before the next; none: this is the last
};

struct Call {
  enum class Stage : std::uint8_t {
    direct,         // not durable: its reply leaves at once
    acknowledging,  // likewise, from an outbox; the handler has ended without a reply so far
    uncommitted,
    committed,
  };
  struct Port {
    Time since = kNever;  // the end of the turn that kept it
    Time until = kNever;  // the end of its host's `port_wait`; never without a declaration
    // When an entity asked, if one did. An older port may depend on this one.
    Time nested_since{};
    PortUse* use = nullptr;
  };

  Stage stage = Stage::direct;
  bool is_tell = false;
  bool from_outbox = false;
  bool untracked = false;   // it is at a worker that does not report the end of a handler
  bool ran_before = false;  // only its reply belongs to the turn
  bool reply_stored = false;
  bool on_record = false;   // the store may have its operation id
  bool writes = false;      // its durable turn may have changed the entity
  bool keeps_port = false;  // a durable entity answers after its turn, or is likely to
  Port port;                // in that case
  std::uint64_t shard = 0;  // see EntityShard::key
  std::string entity;
  NodeKey worker = kNoNode;     // that has its port
  Caller caller;                // until it is answered
  std::vector<Caller> repeats;  // or the asks that share a coalesced read
  std::uint64_t slot = 0;       // until the reply is here
  std::optional<OwnedReply> reply;
  std::string operation;  // empty: none
  std::uint64_t fingerprint = 0;
  std::uint32_t keep_ms = 0;           // see wire::Headers
  std::weak_ptr<CallHistory> history;  // with an operation
  std::optional<Attempt> attempt;
  std::unique_ptr<store::OutboxMessage> tell;  // a copy of a durable one; see InterruptedTells
  core::ReplyBudget* budget = nullptr;         // of its method, if a client has asked
  std::unique_ptr<core::ReplyBudget::Reservation> reserved;
};
using CallPtr = std::shared_ptr<Call>;

// The operations that have run, in memory or in the store.
class CallHistory : public std::enable_shared_from_this<CallHistory> {
 public:
  struct Earlier {
    Call* open = nullptr;  // if set, the rest is unused
    std::uint64_t fingerprint = 0;
    OwnedReply reply{};
  };
  virtual ~CallHistory() = default;
  virtual std::optional<Earlier> find(std::uint64_t shard, std::string_view entity,
                                      std::string_view operation) = 0;
  // Whether the sender and this history are on different timelines of one database. One of them
  // then remembers commits that may be lost, so the message must neither run nor count as a repeat.
  [[nodiscard]] virtual bool diverges(const wire::Headers& /*headers*/) const { return false; }
  // An outbox message is answered as a repeat.
  virtual void on_repeat(const wire::Headers& /*headers*/) {}
  // Why a new operation must not run.
  virtual std::optional<OwnedReply> objection(const wire::Headers& /*headers*/) { return {}; }
  virtual void open(const CallPtr& call) = 0;
  // False: the reply has to be committed first, after which the call is released again.
  virtual bool finish(const CallPtr& call, const ReplyView& reply) = 0;
  virtual void forget(const Call& call) = 0;
};

// Whether repeats get this answer too, instead of running.
inline bool is_final(Errc code) {
  return code == Errc::rejected || error_info(code).may_have_happened;
}

inline constexpr const char* kReplyNotStored =
    "the operation was applied, but its reply was not stored";

}  // namespace shardbus::runtime

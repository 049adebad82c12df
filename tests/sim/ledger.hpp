// What became of every message of the workload, and the promises about it (DESIGN section 3):
// - a message is handled at most once, and each caller's messages to one entity in the order sent;
// - an ask ends exactly once, in time, with the answer to that very ask or an error; an error that
//   says "not delivered" is true;
// - no entity handles anything under a right older than one it was handled under before, but for an
//   owner that is cut off (`overlap_allowed`);
// - where nothing fails (`lossless`) nothing is lost, and the entity's state is what was handled.
//
// A caller is an incarnation of a node, a client, or a session of a worker. Its messages are void
// when it dies.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.hpp"
#include "base/model/allocation.hpp"
#include "base/time.hpp"
#include "shardbus/message.hpp"

namespace shardbus::sim {

// Which part of a caller sends. Each has its own message order.
enum class Sender : std::uint8_t {
  outside,  // an application thread
  inside,   // a callback or handler, through its node or client
  entity,   // a waiting handler, through its Context
};

// How often things happened, by name.
using Activity = std::map<std::string, std::uint64_t, std::less<>>;

// Names one message; it travels as the payload, and an answer brings the nonce back.
struct Ticket {
  NodeKey caller;
  Sender sender = Sender::outside;
  std::uint32_t entity = 0;
  std::uint32_t number = 0;  // from 1, per caller and entity
  std::uint64_t nonce = 0;

  [[nodiscard]] std::string bytes() const;
  static std::optional<Ticket> parse(std::string_view bytes);
  static Ticket of(std::string_view bytes);  // throws if it is none
};

// Of the tells, asks and turns in a frame.
std::vector<Ticket> tickets_in(std::string_view frame);

// Buffers are small here, and handlers slow: a full one is no loss.
bool is_full(Errc code);

struct LedgerConfig {
  std::vector<std::string> entities;  // names, for messages
  bool overlap_allowed = false;
  bool two_sides = false;  // the policy lets both sides of a split go on
  bool lossless = false;
  bool hosts_survive = false;  // messages may be lost, but no state
  bool cycles = false;         // handlers may wait for each other
  // With `two_sides`: another side, with its own coordinator, goes on without this node now.
  std::function<bool(NodeKey at)> has_rival;
  std::function<void(NodeKey at, const std::string& line)> trace;  // empty: none
};

class Ledger {
 public:
  explicit Ledger(LedgerConfig config) : config_(std::move(config)) {}

  // --- callers ---
  // The ticket comes without a number, and gets it here.
  Ticket told(const Ticket& ticket);
  // `must`: nothing but a full buffer may keep it from its answer.
  Ticket asked(const Ticket& ticket, Time deadline, bool must);
  void refused(const Ticket& ticket, Errc code);  // a tell, at once
  void ended(Time now, const Ticket& ticket, const ReplyView& reply);
  // The client session that carried it is over: later messages may overtake it.
  void session_ended(const Ticket& ticket) { find(ticket)->unordered = true; }
  // Its process ended: nothing of it comes to an end any more.
  void gone(NodeKey caller);
  // Before a restart: what is accepted until the node is let in may be refused in the end.
  void clock_went_back() { config_.lossless = false; }
  // It ended in good order: nothing of it may still be open.
  void closed(NodeKey caller);
  // Its process runs, or runs again, from now on: it is late only from then on.
  void awake(Time now, NodeKey caller) { awake_[caller] = now; }
  // It has done what was due by `now`.
  void check_due(Time now, NodeKey caller);

  // --- entities ---
  [[nodiscard]] bool keeps_state() const { return config_.lossless || config_.hosts_survive; }
  // The entity has counted another message, and says that it is its `count`-th.
  void check_state(std::uint32_t entity, std::uint64_t count);
  void forget_state(std::uint32_t entity) { entities_[entity].handled = 0; }
  void handled(NodeKey at, Generation generation, const Ticket& ticket, std::uint64_t count);
  void sent_to_worker(const Ticket& ticket, Generation generation) {
    find(ticket)->generation = generation;
  }
  // A worker that is not `connected` any more is a cut-off owner until its lease ends.
  void handled_by_worker(NodeKey at, bool connected, const Ticket& ticket, std::uint64_t count);
  // A new cluster is made: its terms begin anew, and its rights do not compare with older ones.
  void forget_rights();

  void fail(const std::string& what) {
    if (!broken_) broken_ = what;
  }
  void fail(std::uint32_t entity, const std::string& what) { fail(name(entity) + " " + what); }
  void note(std::uint32_t entity, const std::string& what) const {
    if (config_.trace) config_.trace(kNoNode, name(entity) + " " + what);
  }
  [[nodiscard]] bool tracing() const { return config_.trace != nullptr; }
  void count(const std::string& what) { ++activity_[what]; }
  [[nodiscard]] const Activity& activity() const { return activity_; }
  [[nodiscard]] const std::string& name(std::uint32_t entity) const {
    return config_.entities.at(entity);
  }
  // Why not everything that was sent has come to its end; empty if it has.
  [[nodiscard]] std::string unfinished() const;
  // An ask of the caller is open.
  [[nodiscard]] bool busy(NodeKey caller) const { return first_open(caller) != nullptr; }
  [[nodiscard]] const std::optional<std::string>& broken() const { return broken_; }
  [[nodiscard]] std::uint64_t sent() const { return sent_; }
  [[nodiscard]] std::uint64_t handled() const { return handled_; }
  [[nodiscard]] std::uint64_t answered() const { return answered_; }

 private:
  struct Fate {
    std::uint64_t nonce = 0;
    bool ask = false;
    bool must = false;
    bool handled = false;
    bool over = false;  // ended, or refused
    bool unordered = false;
    bool cut_off = false;   // its worker was
    Generation generation;  // under which it was sent to a worker
    Errc code = Errc::ok;
    Time deadline = kNever;
  };
  struct Flow {  // of one caller to one entity
    std::vector<Fate> fates;
    std::uint32_t last = 0;  // number handled last
    Generation last_right;
    NodeKey last_rivalled;  // who handled that, if it had a rival then
  };
  struct EntityRecord {
    std::uint64_t handled = 0;
    Generation right;  // newest under which it handled something
    NodeKey at;
  };
  struct FlowName {
    NodeKey caller;
    Sender sender = Sender::outside;
    std::uint32_t entity = 0;
    friend auto operator<=>(const FlowName&, const FlowName&) = default;
  };
  struct OpenAsk {
    NodeKey caller;
    Time deadline{};
    Sender sender = Sender::outside;
    std::uint32_t entity = 0;
    std::uint32_t number = 0;
    friend auto operator<=>(const OpenAsk&, const OpenAsk&) = default;
  };

  Ticket issue(Ticket ticket, Fate fate);
  // The open ask of the caller that is due first, or null.
  [[nodiscard]] const OpenAsk* first_open(NodeKey caller) const;
  Fate* find(const Ticket& ticket);
  [[nodiscard]] std::string text(const Ticket& ticket) const;
  [[nodiscard]] std::string text(const OpenAsk& ask) const;
  void check_time(Time now, const OpenAsk& ask);
  void check_order(NodeKey at, Generation generation, const Ticket& ticket, Flow& flow);
  void check_right(NodeKey at, Generation generation, const Ticket& ticket);

  LedgerConfig config_;
  std::map<FlowName, Flow> flows_;
  std::map<std::uint32_t, EntityRecord> entities_;
  std::set<OpenAsk> open_;
  std::set<NodeKey> gone_;
  std::map<NodeKey, Time> awake_;
  Activity activity_;
  std::uint64_t sent_ = 0;
  std::uint64_t handled_ = 0;
  std::uint64_t answered_ = 0;
  std::optional<std::string> broken_;
};

}  // namespace shardbus::sim

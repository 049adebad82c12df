// A client's sessions with nodes: one DEALER each, greeted, with credit and one open batch.
//
// Pure of sockets: frames leave through ClientPort. A session that breaks ends what was sent on it
// in unknown_outcome; it greets again by itself.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "base/byte_lease.hpp"
#include "base/random.hpp"
#include "base/time.hpp"
#include "client/receipts.hpp"
#include "core/delivery/batch_hold.hpp"
#include "core/delivery/close_handshake.hpp"
#include "core/delivery/outbound_session.hpp"
#include "shardbus/message.hpp"
#include "shardbus/options.hpp"
#include "wire/calls_codec.hpp"
#include "wire/codec.hpp"
#include "wire/headers.hpp"
#include "wire/limits.hpp"

namespace shardbus::client {

// The client's exit to the network. No call blocks.
class ClientPort {
 public:
  virtual ~ClientPort() = default;
  virtual void open(std::uint64_t peer, const std::string& address) = 0;
  virtual void close(std::uint64_t peer) = 0;
  virtual bool send(std::uint64_t peer, std::string_view frame) = 0;
  virtual void log(LogLevel level, std::string_view event, std::string text) = 0;
};

class SessionEvents {
 public:
  virtual ~SessionEvents() = default;
  virtual void on_session_ready(NodeKey node) = 0;
  // What was sent to `node` and not answered is of unknown outcome. `unsent`: envelopes that waited
  // for credit or for room, in order; they may go another way.
  virtual void on_session_broken(NodeKey node, const std::vector<std::string>& unsent) = 0;
  virtual void on_session_leaving() = 0;
  // The session takes no more calls. `unsent` may go another way, like all others, once it has
  // been released.
  virtual void on_session_draining(const std::vector<std::string>& unsent) = 0;
  virtual void on_session_released(NodeKey node) = 0;
  // See ClientSessions::lockout.
  virtual void on_locked_out() = 0;
  // Tells that went out on a session which ended before its node confirmed them.
  virtual void on_tells_unconfirmed(std::uint64_t tells) = 0;
  virtual void on_envelope(NodeKey node, const wire::Envelope& envelope) = 0;
};

struct SessionSettings {
  std::string cluster;
  std::uint64_t sender = 0;
  bool wants_table = true;
  std::size_t addresses = 0;  // that the user gave
  // Of envelopes without credit, per node.
  std::uint32_t waiting_limit = 65536;
  std::size_t waiting_bytes_limit = 64U << 20;
};

class ClientSessions {
 public:
  ClientSessions(SessionSettings settings, ClientPort& port, SessionEvents& events)
      : settings_(std::move(settings)), port_(port), events_(events) {}

  void begin(Time now) {
    now_ = now;
    look(now);
  }
  // A message's time counts from the latest look. Silence is judged by the start of the pass,
  // because no socket has been read since.
  void look(Time now) { recent_ = std::max(recent_, now); }
  [[nodiscard]] Time recent() const { return recent_; }
  // Somebody outside of callbacks sends: this pass holds nothing back.
  void hurry() { hold_.hurry(); }
  // Starts a session with the node at `address`, if there is none yet.
  void open(const std::string& address);
  // Ends sessions with nodes that are not in `addresses`.
  void keep_only(const std::vector<std::string>& addresses);
  // Whoever else has a session here is no member any more: it is gone, unless it answers now.
  void doubt_all_but(const std::vector<NodeInfo>& members);
  // It takes calls.
  [[nodiscard]] bool ready(NodeKey node) {
    const Session* const session = find_ready(node);
    return session != nullptr && !session->close.begun();
  }
  // Calls that were sent to it may still be on their way.
  [[nodiscard]] bool carries(NodeKey node) {
    const Session* const session = find_ready(node);
    return session != nullptr && !session->close.released();
  }
  [[nodiscard]] bool any_closing() const;
  // It has a session, and has not said goodbye.
  [[nodiscard]] bool stays(NodeKey node) {
    const Session* const session = find_ready(node);
    return session != nullptr && !session->leaving && !session->close.begun();
  }
  // Whether its tables have the partition maps.
  [[nodiscard]] bool sends_maps(NodeKey node) {
    const Session* const session = find_ready(node);
    return session != nullptr && session->maps;
  }
  [[nodiscard]] bool any_ready() const { return !by_node_.empty(); }
  // The oldest session whose node stays. kNoNode if there is none, or an older one awaits FIN_ACK.
  [[nodiscard]] NodeKey any() const;

  // Errors: unreachable (no session with this node), overloaded (its queue is full), too_large,
  // version_mismatch (the node would not recognise a repeated operation).
  template <class E>
  Errc send(NodeKey node, const E& envelope) {
    Session* const session = find_ready(node);
    if (session == nullptr) return Errc::unreachable;
    if constexpr (std::is_same_v<E, wire::Message>) {
      if (!envelope.headers.empty() && !session->lifecycle &&
          wire::parse_headers(envelope.headers).repeat) {
        return Errc::version_mismatch;
      }
    }
    if (!std::is_same_v<E, wire::Message> && session->close.begun()) return Errc::unreachable;
    const std::size_t before = session->batch.size();
    wire::encode(session->batch, envelope);
    if constexpr (std::is_same_v<E, wire::Message>) {
      const Errc outcome = commit(*session, before, envelope.kind);
      if (outcome != Errc::ok) return outcome;
      session->receipts.on_accepted(envelope.kind == wire::Kind::tell);
      return outcome;
    } else {
      hurry();
      return commit(*session, before, wire::Kind::fence);
    }
  }
  // Drops the ask if it waits for credit, and tells the node in case it has been sent.
  void withdraw(NodeKey node, const wire::Withdraw& ask);
  // While this stands full queues take more: what the client has accepted is not refused later.
  [[nodiscard]] bool& accepted() { return accepted_; }
  [[nodiscard]] bool full() const;
  // How many messages each session has accepted so far, by peer.
  using Position = std::map<std::uint64_t, std::uint64_t>;
  [[nodiscard]] Position position() const;
  // Whether the nodes have read that far. If not, it asks them.
  [[nodiscard]] bool confirm(const Position& position);
  [[nodiscard]] std::uint64_t pending_tells() const;
  // Changes whenever a node confirms some.
  [[nodiscard]] std::uint64_t confirmed_tells() const;
  [[nodiscard]] bool tells_lack_credit() const;
  void flush();
  // When it is due again, for what the last one held back.
  [[nodiscard]] Time next_flush() const { return hold_.until(); }
  // Takes back the wanted messages that still wait to be sent to a leaving node, in order.
  std::vector<std::string> take_from_leavers(
      const std::function<bool(const wire::Message&)>& wanted);
  // Says that this client is gone; returns what was not sent.
  std::vector<std::string> goodbye();

  // --- events of the transport ---
  void on_connected(std::uint64_t peer);
  void on_disconnected(std::uint64_t peer);
  void on_refused(std::uint64_t peer, const std::string& why);
  void on_frame(std::uint64_t peer, std::string_view frame);

  void tick();
  [[nodiscard]] Time next_deadline() const;
  // Why a node at an address refused us or cannot be reached; empty where nothing is known.
  [[nodiscard]] std::map<std::string, Status> troubles() const;
  // True: every node has refused us for good.
  [[nodiscard]] bool refused_by_all() const;
  // Why a node has refused our keys, if no other one could be reached for a while; otherwise empty.
  [[nodiscard]] std::string_view lockout() const;

 private:
  struct Waiting {
    std::string envelope;
    wire::Kind kind = wire::Kind::tell;
    ByteLease room{};
    Time queued{};
  };
  struct Session : core::OutboundSession {
    std::uint64_t peer = 0;
    std::string address;
    NodeKey node;
    std::uint64_t order = 0;
    std::size_t frame_bytes = wire::kFrameBytesMax;
    std::uint32_t batch_max = wire::kBatchMax;
    Duration ping{};
    std::uint32_t asked = 0;  // asks in the batch
    std::size_t waiting_bytes = 0;
    std::deque<Waiting> waiting;
    std::set<std::string, std::less<>> withdrawn;  // correlations, until `waiting` is filtered
    bool calls = false;                            // the feature, from WELCOME
    bool maps = false;                             // likewise
    Receipts receipts;
    core::SendingEnd close;
    Time doubted{};
    Time down_since{};
    Status trouble;
    bool lifecycle = false;  // the feature, from WELCOME
    bool leaving = false;    // the node said goodbye: it answers what it has
    bool refused = false;    // for good: the node would have to be changed
    [[nodiscard]] Time next_ping() const;
    // When it is taken for gone if nothing comes.
    [[nodiscard]] Time gone_at() const;
  };

  Session* find(std::uint64_t peer);
  // Asked for twice with each message.
  Session* find_ready(NodeKey node) {
    if (last_ready_ != nullptr && last_ready_->node == node) return last_ready_;
    const auto found = by_node_.find(node);
    if (found == by_node_.end()) return nullptr;
    last_ready_ = found->second;
    return last_ready_;
  }
  [[nodiscard]] bool is_full(const Session& session, std::size_t bytes = 0) const {
    return session.waiting.size() >= settings_.waiting_limit ||
           session.waiting_bytes + bytes >= settings_.waiting_bytes_limit;
  }
  Errc commit(Session& session, std::size_t before, wire::Kind kind);
  Errc put_aside(Session& session, std::size_t before, wire::Kind kind);
  void flush_up_to(Session& session, std::size_t end);
  void take(Session& session, std::size_t before, wire::Kind kind);
  void flush(Session& session);
  void pump(Session& session);
  void greet(Session& session);
  void ping(Session& session);
  void check_lockout();
  void break_session(Session& session);
  std::vector<std::string> take_unsent(Session& session);
  void on_session_envelope(Session& session, const wire::Envelope& envelope);
  void on_close_step(Session& session, wire::Kind kind);
  void forget_closed();
  void on_welcome(Session& session, const wire::Welcome& welcome);
  void on_reject(Session& session, const wire::Reject& reject);

  SessionSettings settings_;
  ClientPort& port_;
  SessionEvents& events_;
  Time now_{}, recent_{};
  bool accepted_ = false;
  std::map<std::uint64_t, Session> sessions_;  // by peer number
  std::map<NodeKey, Session*> by_node_;        // ready ones, one per node
  Session* last_ready_ = nullptr;              // one of by_node_
  core::BatchHold hold_;
  bool locked_out_ = false;  // as last reported
  std::uint64_t peers_ = 0;
  std::uint64_t closed_ = 0;  // sessions that are no more
  std::uint64_t orders_ = 0;
};

}  // namespace shardbus::client

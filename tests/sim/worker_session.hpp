// A worker's connection: handshake, heartbeats, lease, credit and failover (PROTOCOL.md 10.3).
#pragma once

#include <deque>
#include <string>

#include "sim/counter.hpp"
#include "sim/peer_context.hpp"
#include "sim/worker_slots.hpp"
#include "wire/calls_codec.hpp"
#include "wire/durable_codec.hpp"
#include "wire/lifecycle_codec.hpp"

namespace shardbus::sim {

class WorkerSession final : private FrontWires::Peer {
 public:
  // What runs the entities.
  class Host {
   public:
    virtual ~Host() = default;
    virtual WorkerSession& session() = 0;
    virtual void on_envelope(const wire::Envelope& envelope) = 0;
    // Called after each frame, which may have brought work or renewed the lease.
    virtual void start_handlers() = 0;
    virtual void on_session_end() = 0;
  };

  WorkerSession(PeerContext context, wire::Hello hello, Host& host);

  // What it sends in its next session.
  wire::Hello& hello() { return hello_; }

  // Both start the worker again, at the next node.
  void crash();
  void leave();

  template <class Envelope>
  void send(const Envelope& envelope) {
    wire::encode(unsent_, envelope);
    flush();
  }
  template <class Body>
  Body decoded(const wire::Envelope& envelope) {
    Body body;
    if (wire::decode(envelope, body) != Errc::ok) context_.ledger.fail("malformed for a worker");
    return body;
  }
  [[nodiscard]] WorkerSlots& slots() { return slots_; }
  // The invoke begins to wait.
  void release_slot(std::uint64_t turn);
  void report(std::uint64_t turn, TurnOutcome outcome, std::optional<std::string_view> data) {
    send(wire::Completed{{{turn, outcome, data, slots_.end(turn, context_.events.now())}}});
  }
  // Grants credit for one more message.
  void consumed();
  // Runs `what` later, unless this session ends first.
  void after(Duration delay, std::function<void()> what);

  [[nodiscard]] const PeerContext& context() const { return context_; }
  [[nodiscard]] std::unique_ptr<Counter> make_counter(std::string_view id);
  // When the last call of an invoke that arrives now expires.
  [[nodiscard]] Time deadline_of(const wire::Invoke& invoke) const;
  // Names the session as a caller in the ledger.
  [[nodiscard]] NodeKey key() const { return NodeKey{socket_}; }
  [[nodiscard]] NodeKey node() const { return welcome_.node.key; }
  [[nodiscard]] bool has_calls() const { return welcome_.calls; }
  [[nodiscard]] bool has_drop() const { return welcome_.drop; }
  [[nodiscard]] bool leased() const { return context_.events.now() < lease_end_; }
  [[nodiscard]] bool established() const { return ready_ && context_.front.established(socket_); }
  // Since when it has been serving its node; kNever if it is not, or is leaving.
  [[nodiscard]] Time serving_since() const { return established() && !leaving_ ? since_ : kNever; }

 private:
  void on_connected(FrontWires::Socket socket) override;
  void on_disconnected(FrontWires::Socket socket) override;
  void on_frame(FrontWires::Socket socket, std::string_view frame) override;

  void connect();
  void reconnect(int machine);
  void move_on();
  void on_drained_frame(FrontWires::Socket socket, std::string_view frame);
  void on_envelope(const wire::Envelope& envelope);
  void on_pong();
  void heartbeat();
  void send_empty(wire::Kind kind);
  void flush();

  PeerContext context_;
  wire::Hello hello_;
  Host& host_;
  int machine_;
  NodeKey sent_away_by_;
  int returns_ = 0;                // how often it will try that node again
  FrontWires::Socket socket_ = 0;  // one per session; 0: between two
  WorkerSlots slots_;
  wire::Welcome welcome_;
  bool ready_ = false;
  bool leaving_ = false;
  bool confirmed_ = false;  // FIN_ACK has followed the last DRAIN
  Time since_{};
  Time heard_{};
  Time lease_end_{};
  std::deque<Time> pings_;  // when the unanswered ones were sent; HELLO is the first
  std::uint64_t consumed_ = 0;
  std::string unsent_;
};

}  // namespace shardbus::sim

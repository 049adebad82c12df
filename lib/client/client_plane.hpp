// A client's sessions, routes and calls as one object.
//
// Smart: learns the allocation table and sends to owners; a change of owner is fenced like a
// node's (PROTOCOL.md "Smart clients"). Simple: everything through one node. Pure of threads,
// clocks and sockets; a pass is `begin(now)`, events, `end()`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "client/route_keeper.hpp"

namespace shardbus::client {

struct PlaneSettings {
  std::vector<std::string> addresses;
  std::string cluster;
  bool smart = true;
  std::uint32_t pending_asks = 1U << 20;
  std::uint64_t seed = 1;
};

class ClientPlane final : private SessionEvents {
 public:
  ClientPlane(PlaneSettings settings, ClientPort& port);

  void begin(Time now);
  // Within a pass in which a callback may have taken long. Later timeouts count from here.
  void look(Time now) { sessions_.look(now); }
  void end();
  [[nodiscard]] Time next_deadline();

  Errc tell(const Outgoing& message);
  // Of a caller that has gone on: full queues take it all the same, and what else is wrong with it
  // is counted and logged. False: one was full.
  bool take_tell(const Outgoing& message);
  // Whether one is.
  [[nodiscard]] bool full() const { return router_.full(); }
  using FlushPoint = ClientRouter::FlushPoint;
  [[nodiscard]] bool flushed(FlushPoint& point) { return router_.flushed(point); }
  [[nodiscard]] std::uint64_t pending_tells() const { return router_.pending_tells(); }
  // Returns its slot, for `cancel`.
  std::uint64_t ask(const Outgoing& message, milliseconds timeout, ReplyCallback&& done);
  void ask_until(const Outgoing& message, Time deadline, ReplyCallback&& done);
  void cancel(std::uint64_t slot, std::string_view type, std::string_view id);
  // Says goodbye, ends every pending ask in `stopped`, and refuses all later calls with it.
  void stop(std::string_view text);
  // Usable: some session is ready and, if smart, the table has been learned.
  [[nodiscard]] bool usable() const;
  [[nodiscard]] const CallOutcomes& outcomes() const { return outcomes_; }
  [[nodiscard]] ClientSessions& sessions() { return sessions_; }

 private:
  void on_session_ready(NodeKey node) override;
  void on_session_broken(NodeKey node, const std::vector<std::string>& unsent) override;
  void on_session_leaving() override { router_.on_session_leaving(); }
  void on_session_draining(const std::vector<std::string>& unsent) override {
    router_.put_back(unsent);
  }
  void on_session_released(NodeKey node) override;
  void on_locked_out() override { router_.on_locked_out(); }
  void on_tells_unconfirmed(std::uint64_t tells) override;
  void on_envelope(NodeKey node, const wire::Envelope& envelope) override;

  [[nodiscard]] bool knows_ways() const { return routes_.has_table() || !settings_.smart; }

  PlaneSettings settings_;
  Random random_;
  ClientSessions sessions_;
  Time now_{};
  CallOutcomes outcomes_;
  ClientRouter router_{sessions_, outcomes_, now_, settings_.smart};
  RouteKeeper routes_{sessions_, router_, now_, settings_.addresses};
  bool stopped_ = false;
  Time next_tick_{};
};

}  // namespace shardbus::client

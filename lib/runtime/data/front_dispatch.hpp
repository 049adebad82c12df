// Passes the messages of clients and workers to the router, with backpressure in both directions.
//
// A session whose tells meet pressure gets less credit, or a report if it is a worker that
// understands those. A client's asks wait here, with all that follows them, while it is behind
// with reading its replies.
#pragma once

#include <set>
#include <string_view>

#include "runtime/backends/remote_backend.hpp"
#include "runtime/routing/pressure_gauge.hpp"
#include "runtime/routing/router.hpp"
#include "runtime/watch/watch_hub.hpp"

namespace shardbus::runtime {

class FrontDispatch {
 public:
  FrontDispatch(DataContext& context, const RoutingParts& parts, Router& router,
                RemoteBackend& remote, WatchHub& watchers)
      : context_(context),
        links_(parts.links),
        sessions_(parts.sessions),
        asks_(parts.asks),
        gauge_(parts.gauge),
        router_(router),
        remote_(remote),
        watchers_(watchers) {}

  // A tell or an ask within the session's credit.
  void on_message(FrontSession& session, wire::Envelope& envelope);
  void on_fence(FrontSession& session, wire::Fence fence, std::string_view envelope);
  // Before a session ends: its waiting tells were accepted, and go on.
  void on_closing(FrontSession& session);
  // The node stops: counts them as dropped.
  void abandon();

  // Before the entities run: dispatches what has waited, as far as its client reads.
  void resume() {
    if (!waiting_.empty()) resume_all();
  }
  // Before the sessions are flushed.
  void review() {
    if (!pressed_.empty()) review_all();
  }
  [[nodiscard]] Time next_deadline() const;

 private:
  enum class Resume : std::uint8_t { while_reading, all, tells };

  void from_worker(FrontSession& session, wire::Message& message);
  void refuse(FrontSession& session, const wire::Message& message, Errc code,
              std::string_view text);
  void dispatch_after_commit(FrontSession& session, const wire::Message& message,
                             const TurnProtocol::Sender& sender);
  void dispatch_held(FrontSession& session, wire::Message& message, milliseconds waited);
  void dispatch(FrontSession& session, wire::Message& message);
  void dispatch_tell(FrontSession& session, wire::Message& message, wire::Moved* moved);
  void keep_tell(wire::Message& message, std::uint64_t client);
  void dispatch_ask(FrontSession& session, wire::Message& message, wire::Moved* moved);
  void note_pressure(FrontSession& session, const wire::Message& message);
  void defer(FrontSession& session, std::string_view envelope);
  void resume(FrontSession& session, Resume what);
  void resume_all();
  void review_all();

  DataContext& context_;
  Links& links_;
  Sessions& sessions_;
  AskTable& asks_;
  PressureGauge& gauge_;
  Router& router_;
  RemoteBackend& remote_;
  WatchHub& watchers_;
  wire::Moved moved_;            // what to tell the sender of the message that is being dispatched
  std::size_t gated_bytes_ = 0;  // of messages that wait for a commit
  std::set<std::uint64_t> waiting_, pressed_;  // numbers of sessions, which may have ended
  ReviewPace pace_;
  Time next_resume_ = kNever;
};

}  // namespace shardbus::runtime

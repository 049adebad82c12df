// A worker with the `lifecycle` feature (LIFECYCLE.md): it runs the turns that its node sends.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>

#include "sim/counter.hpp"
#include "sim/worker_calls.hpp"

namespace shardbus::sim {

class TurnWorker final : public WorkerSession::Host {
 public:
  TurnWorker(const PeerContext& context, const HostedType& type);

  WorkerSession& session() override { return session_; }
  void on_envelope(const wire::Envelope& envelope) override;
  void start_handlers() override;
  void on_session_end() override;

 private:
  struct Turn {
    std::string raw;
    wire::Envelope envelope;  // this and `invoke` point into `raw`
    wire::Invoke invoke;      // only the turn number, for the other kinds
    Time deadline = kNever;
    std::vector<Counter::Plan> plans;
  };
  struct Activation {
    std::unique_ptr<Counter> counter;
    std::deque<Turn> turns;  // the first one may be running
    bool running = false;
    bool interrupted = false;
    bool discarded = false;
    bool deactivated = false;
  };

  void on_abort(const wire::Abort& abort);
  void queue(const wire::Envelope& envelope, const wire::TurnHead& head);
  void start(Activation& activation);
  void invoke(Activation& activation);
  void activate(Activation& activation);
  void reply(Activation& activation);
  void deactivate(Activation& activation);
  void report(Activation& activation, TurnOutcome outcome,
              std::optional<std::string_view> state = {});

  std::map<std::uint64_t, Activation> activations_;
  WorkerSession session_;
  WorkerCalls calls_;
};

}  // namespace shardbus::sim

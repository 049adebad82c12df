// A worker with the `durable` feature (DURABLE.md): it runs the turns of the bank's accounts.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>

#include "sim/breaks.hpp"
#include "sim/worker_account.hpp"
#include "sim/worker_calls.hpp"

namespace shardbus::sim {

// Sends replies and messages as early as the protocol allows, so that only the node holds them
// back.
class DurableWorker final : public WorkerSession::Host {
 public:
  // Hosts those of `types` that are attached.
  DurableWorker(const PeerContext& context, Branch& branch, const std::vector<HostedType>& types,
                const Breaks& breaks);

  WorkerSession& session() override { return session_; }
  void on_envelope(const wire::Envelope& envelope) override;
  void start_handlers() override;
  void on_session_end() override;

 private:
  struct Turn {
    std::string raw;
    wire::Envelope envelope;  // this and `invoke` point into `raw`
    wire::Invoke invoke;      // only the head, for the other kinds
    Time deadline = kNever;
    bool started = false;
    bool aborted = false;
    std::optional<RunningHandler> running;
    std::optional<Account::Wait> wait;
    std::function<void()> withdraw;  // the ask that it awaits
    std::vector<Account::Answer> answers;
  };
  struct Activation {
    std::unique_ptr<WorkerAccount> object;
    std::list<Turn> turns;  // those that have started come first
    bool interrupted = false;
    bool ended = false;  // discarded or deactivated
    bool kept = false;
  };

  template <class Order>
  Turn& queue(const wire::Envelope& envelope);
  void install(std::uint32_t version);
  void on_invoke(const wire::Envelope& envelope);
  void on_cancel(const wire::Cancel& cancel);
  void on_drop(const wire::Drop& drop);
  void on_abort(const wire::Abort& abort);
  void start(Activation& activation, Turn& turn);
  void invoke(Activation& activation, Turn& turn);
  void audit(Activation& activation, Turn& turn);
  void finish(Activation& activation, Turn& turn);
  void succeed(Activation& activation, Turn& turn);
  void refuse(Activation& activation, Turn& turn);
  void fail(Activation& activation, Turn& turn);
  void report(Activation& activation, Turn& turn, TurnOutcome outcome,
              std::optional<std::string_view> data = {});
  void publish(std::uint64_t activation, PostingValue state);
  [[nodiscard]] const EntityType& type_of(const Turn& turn) const;
  [[nodiscard]] MethodOptions method_of(const Turn& turn) const;
  Duration handler_length();

  Branch& branch_;
  Breaks breaks_;
  std::uint32_t version_ = 1;  // or with Branch::releases, the release
  bool is_canary_ = false;
  std::map<std::uint64_t, Activation> activations_;
  WorkerSession session_;
  WorkerCalls calls_;
};

}  // namespace shardbus::sim

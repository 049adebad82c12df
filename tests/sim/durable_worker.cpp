#include "sim/durable_worker.hpp"

#include "wire/headers.hpp"

namespace shardbus::sim {
namespace {

wire::Hello durable_hello(Branch& branch, const std::vector<HostedType>& types) {
  wire::Hello hello;
  hello.lifecycle = hello.durable = true;
  hello.calls = branch.calls && branch.random.chance(0.85);
  for (std::size_t i = 0; i < types.size(); ++i) {
    if (!types[i].attached) continue;
    hello.types.push_back(types[i]);
    hello.behaviours[types[i].name] = behaviour_of(branch.types[i]);
    if (branch.types[i].options.lifecycle.max_concurrency > 0) hello.calls = true;
  }
  return hello;
}

bool survives_interruption(const wire::Invoke& invoke) {
  return invoke.concurrent && !wire::parse_headers(invoke.calls.at(0).headers).chain.empty();
}

}  // namespace

DurableWorker::DurableWorker(const PeerContext& context, Branch& branch,
                             const std::vector<HostedType>& types, const Breaks& breaks)
    : branch_(branch),
      breaks_(breaks),
      session_(context, durable_hello(branch, types), *this),
      calls_(session_) {
  session_.hello().drop = context.seed % 3 == 0;
  if (!branch.versions) return;
  wire::Hello& hello = session_.hello();
  hello.workers = true;
  hello.process.id = std::to_string(context.seed);
  hello.process.addresses =
      branch.random.chance(0.5) ? 1U : static_cast<std::uint32_t>(context.machines);
  is_canary_ = branch.releases ? branch.has_canary : !std::exchange(branch.has_canary, true);
  install(is_canary_ ? 2 : 1);
}

void DurableWorker::install(std::uint32_t version) {
  version_ = version;
  for (auto& [type, behaviour] : session_.hello().behaviours) {
    behaviour.version = branch_.releases ? 1 : version;
    if (branch_.releases) behaviour.description = description_of_release(version);
    behaviour.handlers = {"write", "read", "slow_write", "slow_read",
                          "audit", "ring", "poison",     "credit"};
    if (version > 1) behaviour.handlers->emplace_back(kNewCredit);
  }
}

template <class Order>
DurableWorker::Turn& DurableWorker::queue(const wire::Envelope& envelope) {
  const wire::TurnHead head = session_.decoded<Order>(envelope).head;
  std::list<Turn>& turns = activations_[head.activation].turns;
  if (envelope.kind == wire::Kind::deactivate && !turns.empty())
    branch_.ledger.fail(std::string(head.id) + " is deactivated during a turn");
  Turn& turn = turns.emplace_back();
  turn.raw = envelope.raw;
  turn.envelope = wire::own_envelope(turn.raw);
  turn.invoke.head = session_.decoded<Order>(turn.envelope).head;
  return turn;
}

void DurableWorker::on_envelope(const wire::Envelope& envelope) {
  switch (envelope.kind) {
    case wire::Kind::invoke:
      return on_invoke(envelope);
    case wire::Kind::activate:
      queue<wire::Activate>(envelope);
      return;
    case wire::Kind::deactivate:
      queue<wire::Deactivate>(envelope);
      return;
    case wire::Kind::cancel:
      return on_cancel(session_.decoded<wire::Cancel>(envelope));
    case wire::Kind::drop:
      return on_drop(session_.decoded<wire::Drop>(envelope));
    case wire::Kind::abort:
      return on_abort(session_.decoded<wire::Abort>(envelope));
    case wire::Kind::reply:
    case wire::Kind::error:
      return calls_.on_reply(envelope.reply);
    case wire::Kind::credit:
      return;  // the workload stays far below the node's window
    default:
      return branch_.ledger.fail("a durable worker received an envelope of kind " +
                                 std::to_string(static_cast<int>(envelope.kind)));
  }
}

void DurableWorker::on_invoke(const wire::Envelope& envelope) {
  Turn& turn = queue<wire::Invoke>(envelope);
  turn.invoke = session_.decoded<wire::Invoke>(turn.envelope);
  turn.deadline = session_.deadline_of(turn.invoke);
  session_.consumed();
}

void DurableWorker::on_cancel(const wire::Cancel& cancel) {
  const auto found = activations_.find(cancel.activation);
  if (found == activations_.end()) return;
  Activation& activation = found->second;
  activation.interrupted = true;
  if (!cancel.discard) return;
  activation.ended = true;
  branch_.ledger.count("worker_discards");
  if (activation.object == nullptr) return;
  // To the node, this is a tell that crossed its cancel on the wire. Chance rarely produces one.
  publish(breaks_.stale_output ? 0 : cancel.activation, activation.object->reported());
}

void DurableWorker::on_drop(const wire::Drop& drop) {
  for (const std::uint64_t number : drop.activations) {
    const auto found = activations_.find(number);
    if (found == activations_.end() || found->second.kept || !found->second.turns.empty())
      return branch_.ledger.fail("activation " + std::to_string(number) + " must not be dropped");
    branch_.ledger.count("worker_drops");
    activations_.erase(found);
  }
}

void DurableWorker::on_abort(const wire::Abort& abort) {
  if (!session_.has_calls()) return branch_.ledger.fail("a worker without `calls` received abort");
  for (auto& [number, activation] : activations_) {
    for (Turn& turn : activation.turns) {
      if (turn.invoke.head.turn != abort.turn || activation.ended) continue;
      if (abort.recall) branch_.ledger.count("recalls");
      if (turn.started && (abort.recall || !method_of(turn).cancellable)) return;
      branch_.ledger.count(turn.started ? "worker_signals" : "worker_turns_aborted");
      turn.aborted = true;
      if (turn.withdraw) std::exchange(turn.withdraw, {})();
    }
  }
}

void DurableWorker::start_handlers() {
  if (!session_.leased()) return;
  for (auto& [number, activation] : activations_) {
    for (auto next = activation.turns.begin(); next != activation.turns.end();) {
      Turn& turn = *next++;
      if (turn.started) continue;
      if (!turn.invoke.concurrent && &turn != &activation.turns.front()) break;
      if (!turn.invoke.calls.empty() && !session_.slots().has_free()) break;
      start(activation, turn);
    }
  }
  std::erase_if(activations_,
                [](const auto& entry) { return entry.second.ended && entry.second.turns.empty(); });
}

void DurableWorker::start(Activation& activation, Turn& turn) {
  turn.started = true;
  if (activation.ended) return report(activation, turn, TurnOutcome::skipped);
  if (turn.envelope.kind == wire::Kind::deactivate) {
    activation.ended = true;
    return report(activation, turn, TurnOutcome::done);
  }
  if (activation.interrupted && !survives_interruption(turn.invoke))
    return report(activation, turn, TurnOutcome::skipped);
  if (turn.aborted || turn.deadline <= session_.context().events.now())
    return report(activation, turn, TurnOutcome::expired);
  if (turn.envelope.kind == wire::Kind::invoke) return invoke(activation, turn);
  const auto order = session_.decoded<wire::Activate>(turn.envelope);
  activation.object =
      std::make_unique<WorkerAccount>(branch_, order.head.id, order.state.value_or(""), version_);
  session_.after(handler_length(), [this, &activation, &turn] { finish(activation, turn); });
}

void DurableWorker::invoke(Activation& activation, Turn& turn) {
  if (activation.object == nullptr)
    return branch_.ledger.fail(std::string(turn.invoke.head.id) + " is invoked without activate");
  branch_.ledger.count("worker_turns");
  session_.slots().begin(turn.invoke.head.turn, session_.context().events.now());
  turn.running.emplace(branch_, std::to_string(session_.node().value), turn.invoke.head.id);
  WorkerAccount& object = *activation.object;
  const std::vector<wire::Call>& calls = turn.invoke.calls;
  if (calls.at(0).method == kNewCredit) {
    branch_.ledger.count("new_methods");
    if (version_ < 2) branch_.ledger.fail("a worker is given a method that it lacks");
  }
  if (calls.at(0).method.starts_with("slow_")) {
    turn.wait = object.account().begin(object, calls[0].payload);
    session_.release_slot(turn.invoke.head.turn);
    return session_.after(turn.wait->sleep.value_or(milliseconds(0)),
                          [this, &activation, &turn] { audit(activation, turn); });
  }
  for (const wire::Call& call : calls)
    turn.answers.push_back(object.account().handle(object, call.method, call.payload));
  session_.after(handler_length(), [this, &activation, &turn] { finish(activation, turn); });
}

void DurableWorker::audit(Activation& activation, Turn& turn) {
  const Account::Wait& wait = *turn.wait;
  turn.running.reset();
  if (!wait.peer || activation.ended) return finish(activation, turn);
  const std::size_t peer = *wait.peer;
  const std::uint64_t floor = branch_.books.safe_floor(peer);
  const std::string payload(pack(wait.before));
  const auto audited = [this, &activation, &turn, peer, floor](const ReplyView& reply) {
    if (reply.error == Errc::cancelled && !turn.aborted)
      branch_.ledger.fail("a worker's ask was cancelled, but not withdrawn");
    if (reply.ok()) {
      branch_.books.was_read(peer, floor, unpack<std::size_t>(reply.payload).value());
      branch_.ledger.count("worker_asks");
    }
    finish(activation, turn);
  };
  const std::string& type = branch_.type_of(peer).name;
  const std::string id = Books::id_of(peer);
  const std::uint64_t ask =
      calls_.from(turn.invoke).open_ask({type, id, "audit", payload}, kAuditTimeout, audited);
  turn.withdraw = [this, ask, type, id] { calls_.cancel(ask, type, id); };
}

void DurableWorker::finish(Activation& activation, Turn& turn) {
  session_.after({}, [this] { start_handlers(); });  // after the rest of the current frame
  if (activation.ended) return report(activation, turn, TurnOutcome::done);
  if (turn.wait) turn.answers = {activation.object->account().finish(*turn.wait, turn.aborted)};
  const Errc outcome = turn.answers.empty() ? Errc::ok : turn.answers[0].code;
  const bool refused =
      session_.has_calls() && outcome != Errc::ok && outcome != Errc::handler_failed;
  for (std::size_t i = 0; i < turn.answers.size(); ++i) {
    const auto& [code, text, payload] = turn.answers[i];
    const wire::Correlation& to = turn.invoke.calls[i].correlation;
    if (!to.none() || refused)
      session_.send(wire::Reply{to, static_cast<std::uint16_t>(code), text, payload});
  }
  if (outcome == Errc::ok) return succeed(activation, turn);
  refused ? refuse(activation, turn) : fail(activation, turn);
}

void DurableWorker::succeed(Activation& activation, Turn& turn) {
  WorkerAccount& object = *activation.object;
  const std::uint64_t number = turn.invoke.head.activation;
  if (object.wants_to_passivate() && !std::exchange(activation.interrupted, true))
    session_.send(wire::EffectRequest{number, {Effect::Kind::passivate}});
  const std::optional<std::string> changes = object.take_changes();
  const bool leaves_work = changes && branch_.random.chance(0.15);
  if (leaves_work && session_.has_drop() && !std::exchange(activation.kept, true))
    session_.send(wire::EffectRequest{number, {Effect::Kind::keep}});
  report(activation, turn, TurnOutcome::done, changes);
  if (!leaves_work) return;
  session_.after(handler_length(), [this, number, state = object.account().state()] {
    const auto found = activations_.find(number);
    if (found != activations_.end() && !found->second.ended) publish(number, state);
  });
}

void DurableWorker::refuse(Activation& activation, Turn& turn) {
  branch_.ledger.count("worker_refusals");
  if (!activation.object->changed()) return report(activation, turn, TurnOutcome::done);
  activation.interrupted = true;
  report(activation, turn, TurnOutcome::refused);
}

void DurableWorker::fail(Activation& activation, Turn& turn) {
  const bool restarts = type_of(turn).options.lifecycle.on_failure == OnFailure::restart;
  if (restarts || method_of(turn).access != MethodAccess::read_only) activation.interrupted = true;
  report(activation, turn, TurnOutcome::failed, turn.answers[0].text);
}

void DurableWorker::report(Activation& activation, Turn& turn, TurnOutcome outcome,
                           std::optional<std::string_view> data) {
  const std::uint64_t number = turn.invoke.head.turn;
  if (const auto& trace = session_.context().trace) {
    trace("reports turn " + std::to_string(number) + " of " + std::string(turn.invoke.head.id) +
          " with outcome " + std::to_string(static_cast<int>(outcome)));
  }
  if (outcome == TurnOutcome::skipped) branch_.ledger.count("worker_skips");
  session_.report(number, outcome, data);
  activation.turns.remove_if([number](const Turn& one) { return one.invoke.head.turn == number; });
}

// A tell from outside a turn, as a background task sends it. It bypasses the outbox.
void DurableWorker::publish(std::uint64_t activation, PostingValue state) {
  const std::size_t peer = branch_.random.below(branch_.activations.size());
  const std::string payload(pack(state));
  branch_.ledger.count("worker_tells");
  (void)calls_.from(activation)
      .tell({branch_.type_of(peer).name, Books::id_of(peer), "audit", payload});
}

const EntityType& DurableWorker::type_of(const Turn& turn) const {
  return branch_.type_of(Books::account_of(turn.invoke.head.id));
}

MethodOptions DurableWorker::method_of(const Turn& turn) const {
  return options_of(type_of(turn), turn.invoke.calls.at(0).method);
}

Duration DurableWorker::handler_length() {
  if (session_.context().workload.is_rush_hour() && !branch_.quiet)
    return std::chrono::microseconds(branch_.random.below(120'000));
  return std::chrono::microseconds(
      branch_.random.below(branch_.random.chance(0.95) ? 500 : 40'000));
}

void DurableWorker::on_session_end() {
  if (!activations_.empty()) branch_.ledger.count("workers_lost");
  calls_.on_session_end();
  activations_.clear();
  if (branch_.releases) {  // the canary stays, because its stored messages have to drain
    if (branch_.has_canary && !is_canary_ && branch_.random.chance(0.4)) install(3 - version_);
  } else if (branch_.versions && branch_.random.chance(0.1)) {
    install(2);
  }
}

}  // namespace shardbus::sim

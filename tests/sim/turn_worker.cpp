#include "sim/turn_worker.hpp"

namespace shardbus::sim {
namespace {

wire::Hello lifecycle_hello(const HostedType& type, const PeerContext& context) {
  const Features& features = context.workload.features();
  wire::Hello hello;
  hello.types = {type};
  hello.lifecycle = true;
  hello.transfer = !features.large_states && context.seed % 4 != 0;  // it takes no parts
  hello.workers = hello.transfer;
  if (features.any()) hello.behaviours[type.name] = features.behaviour;
  return hello;
}

}  // namespace

TurnWorker::TurnWorker(const PeerContext& context, const HostedType& type)
    : session_(context, lifecycle_hello(type, context), *this), calls_(session_) {}

void TurnWorker::on_envelope(const wire::Envelope& envelope) {
  switch (envelope.kind) {
    case wire::Kind::invoke:
      return queue(envelope, session_.decoded<wire::Invoke>(envelope).head);
    case wire::Kind::activate:
      return queue(envelope, session_.decoded<wire::Activate>(envelope).head);
    case wire::Kind::deactivate:
      return queue(envelope, session_.decoded<wire::Deactivate>(envelope).head);
    case wire::Kind::cancel: {
      const auto cancel = session_.decoded<wire::Cancel>(envelope);
      const auto found = activations_.find(cancel.activation);
      if (found == activations_.end()) return;
      found->second.interrupted = true;
      found->second.discarded = found->second.discarded || cancel.discard;
      return;
    }
    case wire::Kind::abort:
      return on_abort(session_.decoded<wire::Abort>(envelope));
    case wire::Kind::reply:
    case wire::Kind::error:
      return calls_.on_reply(envelope.reply);
    case wire::Kind::credit:
      return;  // the workload stays far below the node's window
    default:
      return session_.context().ledger.fail("a lifecycle worker received an envelope of kind " +
                                            std::to_string(static_cast<int>(envelope.kind)));
  }
}

void TurnWorker::on_abort(const wire::Abort& abort) {
  if (abort.recall) session_.context().ledger.count("recalls");
  for (auto& [number, activation] : activations_) {
    for (Turn& turn : activation.turns) {
      if (turn.invoke.head.turn == abort.turn) turn.deadline = {};
    }
  }
}

void TurnWorker::queue(const wire::Envelope& envelope, const wire::TurnHead& head) {
  std::deque<Turn>& turns = activations_[head.activation].turns;
  if (envelope.kind == wire::Kind::deactivate && !turns.empty()) {
    session_.context().ledger.fail(Workload::entity_of(head.id), "is deactivated during a turn");
  }
  Turn& turn = turns.emplace_back();
  turn.raw = envelope.raw;
  turn.envelope = wire::own_envelope(turn.raw);
  turn.invoke.head.turn = head.turn;
  if (envelope.kind != wire::Kind::invoke) return;
  turn.invoke = session_.decoded<wire::Invoke>(turn.envelope);
  session_.consumed();
  turn.deadline = session_.deadline_of(turn.invoke);
}

void TurnWorker::start_handlers() {
  if (!session_.leased()) return;
  for (auto& [number, activation] : activations_) {
    while (!activation.running && !activation.turns.empty() &&
           (session_.slots().has_free() || activation.turns.front().invoke.calls.empty() ||
            activation.interrupted))
      start(activation);
  }
  std::erase_if(activations_, [](const auto& entry) {
    return entry.second.turns.empty() && (entry.second.discarded || entry.second.deactivated);
  });
}

void TurnWorker::start(Activation& activation) {
  const Turn& turn = activation.turns.front();
  const wire::Kind kind = turn.envelope.kind;
  if (kind == wire::Kind::deactivate && !activation.discarded) return deactivate(activation);
  if (kind == wire::Kind::activate && !activation.discarded &&
      session_.decoded<wire::Activate>(turn.envelope).mode == wire::ActivateMode::resume)
    activation.interrupted = false;
  if (activation.interrupted) return report(activation, TurnOutcome::skipped);
  if (turn.deadline <= session_.context().events.now())
    return report(activation, TurnOutcome::expired);
  activation.running = true;
  kind == wire::Kind::invoke ? invoke(activation) : activate(activation);
}

void TurnWorker::activate(Activation& activation) {
  const auto order = session_.decoded<wire::Activate>(activation.turns.front().envelope);
  if (order.mode != wire::ActivateMode::resume) {
    activation.counter = session_.make_counter(order.head.id);
  } else if (activation.counter == nullptr) {
    session_.context().ledger.fail(Workload::entity_of(order.head.id),
                                   "is resumed without an object");
  }
  if (order.state) activation.counter->load(*order.state);
  session_.after(session_.context().workload.handler_length(),
                 [this, &activation] { reply(activation); });
}

void TurnWorker::invoke(Activation& activation) {
  Turn& turn = activation.turns.front();
  const wire::TurnHead& head = turn.invoke.head;
  if (activation.counter == nullptr) activation.counter = session_.make_counter(head.id);
  for (const wire::Call& call : turn.invoke.calls) {
    turn.plans.push_back(activation.counter->handle(call.method, call.payload));
    for (const Effect& effect : turn.plans.back().effects) {
      if (effect.kind == Effect::Kind::passivate) activation.interrupted = true;
      session_.send(wire::EffectRequest{head.activation, effect});
    }
  }
  session_.slots().begin(head.turn, session_.context().events.now());
  session_.context().ledger.count("worker_turns");
  const Duration length =
      std::max(turn.plans.at(0).sleep, session_.context().workload.handler_length());
  session_.after(length, [this, &activation, &turn] {
    const std::optional<std::uint32_t> callee = turn.plans.front().callee;
    if (!callee || activation.discarded) return reply(activation);
    session_.release_slot(turn.invoke.head.turn);
    calls_.await(turn.invoke, *callee, [this, &activation] { reply(activation); });
  });
}

void TurnWorker::reply(Activation& activation) {
  const Turn& turn = activation.turns.front();
  for (std::size_t i = 0; i < turn.plans.size() && !activation.discarded; ++i) {
    const wire::Correlation& to = turn.invoke.calls[i].correlation;
    if (!to.none()) session_.send(wire::Reply{to, 0, {}, turn.plans[i].reply});
  }
  report(activation, TurnOutcome::done);
  session_.after({}, [this] { start_handlers(); });  // after the rest of the current frame
}

void TurnWorker::deactivate(Activation& activation) {
  const auto order = session_.decoded<wire::Deactivate>(activation.turns.front().envelope);
  if (order.keep && activation.counter != nullptr)
    return report(activation, TurnOutcome::done, activation.counter->save());
  const std::unique_ptr<Counter> counter = std::move(activation.counter);
  activation.deactivated = true;
  if (order.reason != StopReason::moved) {
    session_.context().workload.lifecycle().passivated(Workload::entity_of(order.head.id));
  } else if (counter != nullptr) {
    return report(activation, TurnOutcome::done, counter->save());
  }
  report(activation, TurnOutcome::done);
}

void TurnWorker::report(Activation& activation, TurnOutcome outcome,
                        std::optional<std::string_view> state) {
  const Turn& turn = activation.turns.front();
  session_.report(turn.invoke.head.turn, outcome, state);
  activation.turns.pop_front();
  activation.running = false;
}

void TurnWorker::on_session_end() {
  calls_.on_session_end();
  activations_.clear();
}

}  // namespace shardbus::sim

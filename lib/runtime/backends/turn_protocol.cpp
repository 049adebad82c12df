#include "runtime/backends/turn_protocol.hpp"

#include <forward_list>

namespace shardbus::runtime {

namespace {

// Larger states go in parts, so that those of a whole shard do not leave in one burst.
constexpr std::size_t kInlineStateBytes = 4096;

}  // namespace

void TurnProtocol::start(Worker& worker, const std::shared_ptr<Turn>& turn) {
  if (turn->state && !worker.transfer && turn->state->size() > wire::kPayloadBytesMax) {
    return entities_.turns.complete(*turn, TurnOutcome::inactive, kStateTooLargeForWorker);
  }
  std::uint64_t& activation = numbers_[turn->cell];
  if (activation == 0) {
    activation = ++last_activation_;
    ++worker.activations;
    activations_[activation] = {worker.session, turn->shard, turn->cell};
  }
  Sent& sent = sent_[turn->number] = {turn, worker.session, activation};
  const wire::TurnHead head{turn->number, activation, turn->shard->kind.info->name,
                            turn->cell->id()};
  if (turn->kind == Turn::Kind::invoke) return invoke(worker, head, sent);
  if (turn->kind == Turn::Kind::activate) return activate(worker, head, *turn);
  const std::uint64_t limit =
      std::clamp<std::uint64_t>(context_.config.max_state_bytes, 1, kMaxWireInteger);
  std::string envelope;
  wire::encode(envelope,
               wire::Deactivate{head, turn->reason, worker.transfer ? limit : 0, turn->keeps});
  sessions_.send_state(worker.session, envelope);
}

void TurnProtocol::activate(const Worker& worker, const wire::TurnHead& head, Turn& turn) {
  wire::Activate order{head, std::nullopt};
  if (turn.keeps) order.mode = wire::ActivateMode::load_only;
  if (turn.resumes) order.mode = wire::ActivateMode::resume;
  std::shared_ptr<const std::string> data = turn.resumes ? nullptr : turn.state;
  if (turn.durable) {
    any_durable_ = true;
    data = std::make_shared<const std::string>(
        wire::encode_recovery(std::exchange(turn.durable->before, {})));
  }
  const bool small_is_paced = worker.transfer && !turn.durable;
  const bool in_parts =
      data && data->size() > (small_is_paced ? kInlineStateBytes : wire::kPayloadBytesMax);
  if (data) order.state = in_parts ? std::string_view() : std::string_view(*data);
  std::string envelope;
  wire::encode(envelope, order);
  if (in_parts) return parts_.send(worker, head.turn, std::move(data), std::move(envelope));
  sessions_.send_state(worker.session, envelope);
}

void TurnProtocol::invoke(const Worker& worker, const wire::TurnHead& head, Sent& sent) {
  const std::shared_ptr<Turn> turn = sent.turn;
  if (turn->durable) turn->durable->before = {};  // or each pipelined turn would keep a state
  wire::Invoke order{head, turn->concurrent};
  std::forward_list<std::string> traced_headers;
  for (std::uint32_t left = turn->letters.size(); left > 0; --left) {
    std::unique_ptr<Letter> letter = turn->letters.pop();
    const wire::Message& message = letter->message();
    const wire::Correlation relay = workers_.open_relay(worker, *turn->shard, *letter);
    if (relay.none() && letter->kept.asker() != kNoNode) {
      entities_.table.recycle(std::move(letter));
      continue;
    }
    if (!relay.none() && !turn->durable) sent.relays.push_back(relay.slot);
    order.calls.push_back(
        {relay, message.method, workers_.time_left_ms(*letter), message.headers, message.payload});
    if (letter->trace != nullptr && letter->trace->span) {
      order.calls.back().headers = traced_headers.emplace_front(
          wire::with_new_parent(message.headers, letter->trace->traceparent));
    }
    turn->letters.push(std::move(letter));
  }
  if (order.calls.empty()) {
    sent_.erase(turn->number);
    return entities_.turns.complete(*turn, TurnOutcome::skipped);
  }
  std::string awaited;  // a handler is waiting for a message behind this one
  if (turn->letters.front()->progress.admitted) {
    order.calls.front().headers = awaited = wire::with_chain(order.calls.front().headers, {});
  }
  std::string envelope;
  wire::encode(envelope, order);
  sessions_.send_on_credit(worker.session, envelope);
}

void TurnProtocol::cancel(const Cell& cell, bool discard) {
  const auto found = numbers_.find(&cell);
  if (found == numbers_.end()) return;
  std::string envelope;
  wire::encode(envelope, wire::Cancel{found->second, discard});
  sessions_.send_state(activations_.at(found->second).session, envelope);
}

void TurnProtocol::forget(const Cell& cell) {
  const auto taken = numbers_.extract(&cell);
  if (taken.empty()) return;
  const Activation ended = activations_.extract(taken.mapped()).mapped();
  --workers_.find(ended.session)->activations;
}

void TurnProtocol::abandon(const Turn& turn) {
  Sent& sent = sent_.at(turn.number);
  if (turn.kind == Turn::Kind::activate && parts_.withdraw(sent.session, turn.number)) {
    sent_.erase(turn.number);
    return;
  }
  for (const std::uint64_t slot : sent.relays) asks_.close_relay(slot);
  sent.turn.reset();
  ++fenced_[sent.activation];
}

void TurnProtocol::unfence(std::uint64_t activation) {
  if (--fenced_[activation] == 0) fenced_.erase(activation);
}

bool TurnProtocol::is_fenced(const wire::Message& message) const {
  return !fenced_.empty() && fenced_.contains(wire::parse_headers(message.headers).activation);
}

EntityShard* TurnProtocol::note_sender(const wire::Message& message) {
  if (!any_durable_) return nullptr;
  const auto found = activations_.find(wire::parse_headers(message.headers).activation);
  if (found == activations_.end()) return nullptr;
  const Activation& sender = found->second;
  if (sender.shard->kind.durable == nullptr) return nullptr;
  if (const Work* const work = sender.cell->work) {
    for (const std::shared_ptr<Turn>& turn : work->turns) {
      if (turn != work->turns.front() && !turn->concurrent) break;
      if (turn->durable) turn->durable->asked = true;
    }
  }
  return sender.shard;
}

void TurnProtocol::on_worker_gone(std::uint64_t session) {
  parts_.on_worker_gone(session);
  std::erase_if(sent_, [&](const auto& entry) {
    if (entry.second.session == session) unfence(entry.second.activation);
    return entry.second.session == session;
  });
}

void TurnProtocol::on_completed(std::uint64_t session, const wire::Completed& completed) {
  for (const wire::Completed::Entry& report : completed.entries) {
    const auto found = sent_.find(report.turn);
    if (found == sent_.end() || found->second.session != session) {
      context_.count(Count::late_answers);
      continue;
    }
    Sent sent = std::move(sent_.extract(found).mapped());
    sent.turn == nullptr ? unfence(sent.activation) : complete(sent, report);
  }
}

void TurnProtocol::on_part(std::uint64_t session, const wire::Part& part) {
  parts_.on_received(*workers_.find(session), part.bytes.size());
  const auto found = sent_.find(part.turn);
  if (found == sent_.end() || found->second.session != session)
    return context_.count(Count::late_answers);
  Sent& sent = found->second;
  if (sent.turn == nullptr) return;
  if (sent.turn->durable) {
    if (sent.parts.size() <= kChangeBytesMax) sent.parts += part.bytes;
  } else if (sent.turn->kind == Turn::Kind::deactivate && !part.bytes.empty() &&
             sent.parts.size() <= context_.config.max_state_bytes) {
    sent.parts += part.bytes;
    context_.state_flowed = sent.turn->shard->progress.advanced = context_.now;
  }
}

void TurnProtocol::on_part_ack(std::uint64_t session, const wire::PartAck& ack) {
  parts_.on_ack(session, ack.bytes);
}

void TurnProtocol::read_state(Sent& sent, wire::Completed::Entry& report) const {
  if (sent.parts.size() > context_.config.max_state_bytes) {
    report.outcome = TurnOutcome::failed;
    report.data = "its state is larger than max_state_bytes; raise that or shrink the state";
  } else if (report.data) {
    context_.state_flowed = context_.now;  // the worker's other shards wait behind this one
    sent.parts += *report.data;
    sent.turn->state = std::make_shared<const std::string>(std::move(sent.parts));
  }
}

void TurnProtocol::read_changes(Sent& sent, wire::Completed::Entry& report) {
  std::string_view data = std::exchange(report.data, {}).value_or("");
  if (!sent.parts.empty()) data = sent.parts += data;
  Changes& changes = sent.turn->durable->changes;
  if (data.empty() ||
      (data.size() <= kChangeBytesMax && wire::decode_changes(data, changes) == Errc::ok))
    return;
  changes = {};
  report.outcome = TurnOutcome::failed;
  report.data = "the worker's changes are malformed or larger than 256 MiB, and were discarded";
}

// The outbox sends in the node's name, so its messages are checked here.
void TurnProtocol::check_outbox(Sent& sent, wire::Completed::Entry& report) {
  const access::Rights* const rights = sessions_.find(sent.session)->rights.get();
  if (rights == nullptr) return;
  for (const store::OutboxMessage& tell : sent.turn->durable->changes.tells) {
    if (rights->may_send(tell.type, tell.method)) continue;
    const std::string why = rights->name + " " + access::why_denied(tell.type, tell.method);
    context_.count(Count::denied);
    context_.listener->log(LogLevel::warn, "security.denied", "client=" + why);
    sent.turn->durable->changes = {};
    report.outcome = TurnOutcome::failed;
    report.data = sent.parts = "the changes were discarded: client " + why;
    return;
  }
}

void TurnProtocol::complete(Sent& sent, wire::Completed::Entry report) {
  Turn& turn = *sent.turn;
  if (turn.durable && report.outcome == TurnOutcome::done) {
    read_changes(sent, report);
    check_outbox(sent, report);
  }
  if (turn.kind == Turn::Kind::deactivate && !turn.durable && report.outcome == TurnOutcome::done)
    read_state(sent, report);
  TurnOutcome outcome = report.outcome;
  // An outcome that does not fit its turn counts as a failure, so that nothing is retried forever.
  if (turn.kind == Turn::Kind::deactivate) {
    if (outcome != TurnOutcome::done) outcome = TurnOutcome::failed;
    if (!turn.keeps || (outcome == TurnOutcome::done && !turn.state)) forget(*turn.cell);
  } else if (outcome == TurnOutcome::skipped) {
    turn.cell->work->details.interrupted |= turn.concurrent && turn.letters.front()->traits.chained;
    entities_.activations.request_stop(*turn.shard, *turn.cell, StopReason::moved);
  } else if (turn.kind == Turn::Kind::activate && outcome != TurnOutcome::done) {
    outcome = TurnOutcome::inactive;
  }
  if (outcome != TurnOutcome::done && outcome != TurnOutcome::failed) {
    for (const std::uint64_t slot : sent.relays) asks_.close_relay(slot);
  }
  entities_.turns.complete(turn, outcome, report.data.value_or("").substr(0, wire::kTextBytesMax));
}

void TurnProtocol::on_effect(std::uint64_t session, wire::EffectRequest request) {
  const auto found = activations_.find(request.activation);
  if (found == activations_.end() || found->second.session != session) {
    return context_.count(Count::stale_messages);
  }
  Cell& cell = *found->second.cell;
  if (cell.phase == core::Phase::inactive) return context_.count(Count::stale_messages);  // dormant
  if (request.effect.kind == Effect::Kind::save)
    return entities_.request_save(*found->second.shard, cell);
  entities_.activations.apply(*found->second.shard, cell, std::move(request.effect));
}

}  // namespace shardbus::runtime

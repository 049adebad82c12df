#include "runtime/backends/turn_protocol.hpp"

#include <forward_list>

#include "core/release/unfixed_fields.hpp"
#include "runtime/backends/release_needs.hpp"
#include "wire/calls_codec.hpp"

namespace shardbus::runtime {

namespace {

// Larger states go in parts, so that those of a whole shard do not leave in one burst.
constexpr std::size_t kInlineStateBytes = 4096;

// Whether the worker would report the deactivation as done, with no changes.
bool may_drop(Worker& worker, const WorkerActivation& activation, const Turn& turn) {
  return worker.takes_drops && turn.durable && turn.reason == StopReason::moved &&
         !activation.kept && !worker.behaviours[turn.shard->kind.info->name].deactivation_hook;
}

}  // namespace

void TurnProtocol::start(Worker& worker, const std::shared_ptr<Turn>& turn) {
  const WorkerActivation* current = activations_.of(*turn->cell);
  if (current != nullptr && current->worker != &worker) {
    invariant(turn->resumes, "only a dormant entity changes its worker");
    turn->resumes = false;
    turn->state = turn->cell->work->state.saved();
  }
  if (turn->state) narrow_state(*turn, worker.profiles.at(turn->shard->kind.info->index).release);
  if (turn->state && !worker.transfer && turn->state->size() > wire::kPayloadBytesMax) {
    return entities_.turns.complete(*turn, TurnOutcome::inactive, kStateTooLargeForWorker);
  }
  if (current == nullptr || current->worker != &worker)
    current = &activations_.open(worker, *turn->shard, *turn->cell,
                                 workers_.assigned(*turn->shard)->session);
  const std::uint64_t activation = current->number;
  if (turn->kind == Turn::Kind::deactivate && may_drop(worker, *current, *turn)) {
    worker.drops.add(sessions_, worker.session, activation);
    Sent unsent{turn, worker.session, activation};
    return complete(worker, unsent, {turn->number});
  }
  sent_[turn->number] = {turn, worker.session, activation};
  const wire::TurnHead head{turn->number, activation, turn->shard->kind.info->name,
                            turn->cell->id()};
  if (turn->kind == Turn::Kind::invoke) ++worker.invokes;
  if (turn->kind == Turn::Kind::invoke) return invoke(worker, head, *turn);
  if (turn->kind == Turn::Kind::activate) return activate(worker, head, *turn);
  turn->keeps = turn->keeps && worker.transfer && !worker.leaving;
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
    const TypeInfo& type = *turn.shard->kind.info;
    const bool unfixed = has_unfixed_field(
        type.releases->history(), worker.profiles.at(type.index).release, turn.durable->before);
    data = std::make_shared<const std::string>(
        wire::encode_recovery(std::exchange(turn.durable->before, {}), unfixed));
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

void TurnProtocol::invoke(const Worker& worker, const wire::TurnHead& head, Turn& turn) {
  if (turn.durable) turn.durable->before = {};  // or each pipelined turn would keep a state
  wire::Invoke& order = invoke_;
  order.head = head;
  order.concurrent = turn.concurrent;
  order.calls.clear();
  std::forward_list<std::string> traced_headers;
  for (const Letter& letter : turn.letters) {
    const wire::Message& message = letter.message();
    order.calls.push_back({entities_.calls.assign(letter.call.get(), worker.key()), message.method,
                           workers_.time_left_ms(letter), message.headers,
                           turn.payload_of(letter)});
    if (letter.trace != nullptr && letter.trace->span) {
      order.calls.back().headers = traced_headers.emplace_front(
          wire::with_new_parent(message.headers, letter.trace->traceparent));
    }
  }
  std::string awaited;  // a stopping worker would return a call without a chain
  if (turn.letters.front()->progress.admitted || worker.finishing) {
    order.calls.front().headers = awaited = wire::with_chain(order.calls.front().headers, {});
  }
  envelope_.clear();
  wire::encode(envelope_, order);
  sessions_.send_on_credit(worker.session, envelope_);
}

void TurnProtocol::cancel(const Cell& cell, bool discard) {
  const WorkerActivation* const activation = activations_.of(cell);
  if (activation == nullptr) return;
  std::string envelope;
  wire::encode(envelope, wire::Cancel{activation->number, discard});
  sessions_.send_state(activation->worker->session, envelope);
  // A message from outside its turns may be crossing the cancel.
  if (discard && activation->shard->kind.durable != nullptr) note_discarded(activation->number);
}

void TurnProtocol::note_discarded(std::uint64_t activation) {
  constexpr std::size_t kDiscardedMax = std::size_t{1} << 18;
  if (discarded_.size() == kDiscardedMax) discarded_.erase(discarded_.begin());
  discarded_.insert(activation);
}

// Its background work may go on, and send what it knows of the state.
void TurnProtocol::await_last_commit(Worker& worker, std::uint64_t activation, Sender ended) {
  EntityShard& shard = *ended.shard;
  const core::Barrier commit = shard.output.queue.last_write();
  if (commit == 0 || !committing_.emplace(activation, ended).second) return;
  ++worker.committing;
  const auto on_commit = [this, session = worker.session, activation](bool done) {
    committing_.erase(activation);
    if (!done) note_discarded(activation);
    Worker* const host = workers_.find(session);
    if (host == nullptr) return;
    --host->committing;
    if (done) return;
    host->drops.flush(sessions_, session);
    std::string envelope;  // the worker's next node would not know of the failure
    wire::encode(envelope, wire::Cancel{activation, true});
    sessions_.send_state(session, envelope);
  };
  shard.output.queue.hold(commit, HeldSend{on_commit, ended.source.entity});
}

void TurnProtocol::forget(const Cell& cell) {
  const WorkerActivation* const activation = activations_.of(cell);
  if (activation == nullptr) return;
  if (const WorkerActivation* const fallback = activations_.find(activation->fallback))
    discard(*fallback);
  activations_.close(*activation);
}

void TurnProtocol::discard(const WorkerActivation& activation) {
  std::string envelope;
  wire::encode(envelope, wire::Cancel{activation.number, true});
  sessions_.send_state(activation.worker->session, envelope);
  activations_.close(activation);
}

// True: the activation has failed, and its turn now resumes the object that it was to replace.
bool TurnProtocol::falls_back(const Sent& sent, const TurnResult& result) {
  const WorkerActivation* const trial = activations_.find(sent.activation);
  if (trial == nullptr || trial->fallback == 0 || sent.turn->resumes) return false;
  WorkerActivation* const fallback = activations_.find(trial->fallback);
  if (result.outcome == TurnOutcome::done) {
    if (fallback != nullptr) discard(*fallback);
    return false;
  }
  if (fallback == nullptr) {  // its worker has died, so only the saved state is left
    if (trial->cell->work->state.drop_object()) --trial->shard->dormant;
    return false;
  }
  const bool skipped = result.outcome == TurnOutcome::skipped;
  if (!skipped) {
    entities_.faults.refuse(*trial->shard, entity_name(*trial->shard, *trial->cell) +
                                               " could not be loaded by worker " +
                                               trial->worker->label + ": " + result.error);
    fallback->stay(trial->home, context_.now);
  }
  discard(*trial);
  if (skipped) return false;
  sent.turn->resumes = true;
  start(*fallback->worker, sent.turn);
  return true;
}

void TurnProtocol::abort(const Turn& turn, bool recall) {
  const FrontSession* const session = sessions_.find(sent_.at(turn.number).session);
  if (session == nullptr || !session->calls) return;
  std::string envelope;
  wire::encode(envelope, wire::Abort{turn.number, recall});
  sessions_.send_raw(session->number, envelope);
  if (recall || !turn.follows) return;
  // Its report comes only after the turns before it, and nobody can want its reply any more.
  const CallPtr& call = turn.letters.front()->call;
  if (call != nullptr && call->operation.empty())
    entities_.calls.set_reply(*call, {Errc::no_reply});
}

bool TurnProtocol::follows_invoke(const Turn& turn) {
  if (std::exchange(surveyed_, context_.now) != context_.now) {
    first_invokes_.clear();
    for (const auto& [number, sent] : sent_) {
      if (sent.turn == nullptr || sent.turn->kind != Turn::Kind::invoke) continue;
      std::uint64_t& first = first_invokes_.try_emplace(sent.session, number).first->second;
      first = std::min(first, number);
    }
  }
  const auto first = first_invokes_.find(sent_.at(turn.number).session);
  return first != first_invokes_.end() && first->second < turn.number;
}

void TurnProtocol::abandon(const Turn& turn, const Permit& permit) {
  Sent& sent = sent_.at(turn.number);
  workers_.find(sent.session)->on_ended(turn);
  if (turn.kind == Turn::Kind::activate && parts_.withdraw(sent.session, turn.number)) {
    sent_.erase(turn.number);
    return;
  }
  sent.turn.reset();
  sent.permit = permit;
  ++fenced_[sent.activation];
}

void TurnProtocol::unfence(std::uint64_t activation) {
  if (--fenced_[activation] == 0) fenced_.erase(activation);
}

TurnProtocol::Sender TurnProtocol::sender_of(std::uint64_t session,
                                             const wire::Message& message) const {
  const std::uint64_t number = wire::parse_headers(message.headers).activation;
  const WorkerActivation* const found = activations_.find(number);
  if (found == nullptr) {
    if (const auto ended = committing_.find(number); ended != committing_.end())
      return ended->second;
    return {.discarded = fenced_.contains(number) || discarded_.contains(number)};
  }
  if (found->worker->session != session) return {};
  return {found->shard, found->cell};
}

void TurnProtocol::on_worker_gone(std::uint64_t session) {
  parts_.on_worker_gone(session);
  answer_fences_.on_worker_gone(session);
  std::erase_if(sent_, [&](const auto& entry) {
    if (entry.second.session == session) unfence(entry.second.activation);
    return entry.second.session == session;
  });
}

void TurnProtocol::on_completed(Worker& worker, const wire::Completed& completed) {
  for (const wire::Completed::Release& release : completed.releases) {
    const auto found = sent_.find(release.turn);
    if (found != sent_.end() && found->second.session == worker.session && found->second.turn)
      entities_.dispatcher.on_released(*found->second.turn, release.held);
  }
  for (const wire::Completed::Entry& report : completed.entries) {
    const auto found = sent_.find(report.turn);
    if (found == sent_.end() || found->second.session != worker.session) {
      context_.count(Count::late_answers);
      continue;
    }
    Sent sent = std::move(sent_.extract(found).mapped());
    if (sent.permit != nullptr) entities_.dispatcher.review();
    sent.turn == nullptr ? unfence(sent.activation) : complete(worker, sent, report);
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

std::string TurnProtocol::read_state(Sent& sent, std::optional<std::string_view> data,
                                     TurnResult& result) {
  if (sent.parts.size() > context_.config.max_state_bytes)
    return "its state is larger than max_state_bytes; raise that or shrink the state";
  if (!data) return {};
  // The worker's other shards wait behind this one. Saving an entity again is no progress.
  if (!sent.turn->shard->progress.woken_by.contains(sent.turn->cell->id()))
    context_.state_flowed = context_.now;
  result.saved = std::make_shared<const std::string>(std::move(sent.parts += *data));
  return {};
}

std::string TurnProtocol::read_changes(Sent& sent, std::string_view data, Changes& changes) {
  if (!sent.parts.empty()) data = sent.parts += data;
  if (data.empty() ||
      (data.size() <= kChangeBytesMax && wire::decode_changes(data, changes) == Errc::ok))
    return {};
  return "the worker's changes are malformed or larger than 256 MiB, and were discarded";
}

// The outbox sends in the node's name, so its messages are checked here.
std::string TurnProtocol::check_outbox(const Sent& sent, const Changes& changes) {
  const access::Rights* const rights = sessions_.find(sent.session)->rights.get();
  for (const store::OutboxMessage& tell : changes.tells) {
    if (rights != nullptr && !wire::parse_headers(tell.headers).from.empty())
      return "the changes were discarded: only a node may set the header `$from`";
    if (rights == nullptr || rights->may_send(tell.type, tell.method)) continue;
    const std::string why = rights->name + " " + access::why_denied(tell.type, tell.method);
    context_.count(Count::denied);
    context_.listener->log(LogLevel::warn, "security.denied", "client=" + why);
    return "the changes were discarded: client " + why;
  }
  return {};
}

// A stored message has no caller who would see that its worker cannot take it.
bool TurnProtocol::notes_misfit(const Turn& turn) {
  const Letter& letter = *turn.letters.front();
  if (!letter.traits.outbox || !letter.call || !letter.call->reply) return false;
  const ReplyView reply = letter.call->reply->view();
  if (reply.error != Errc::invalid_argument && reply.error != Errc::decode_failed &&
      reply.error != Errc::no_such_method)
    return false;
  entities_.activations.failures().add(
      turn.shard->kind.info->name, turn.method(),
      {std::string(turn.cell->id()), reply.status().message(), context_.now});
  return true;
}

void TurnProtocol::note_deferred(const Turn& turn) {
  for (const Letter& letter : turn.letters) {
    if (!letter.call || letter.call->slot == 0 || letter.traits.outbox) continue;
    activations_.of(*turn.cell)->defer(letter.call);
    EntityState& state = turn.cell->work->state;
    if (state.stop_reason(false) == StopReason::moved) state.on_used();
  }
}

void TurnProtocol::complete(Worker& worker, Sent& sent, const wire::Completed::Entry& report) {
  Turn& turn = *sent.turn;
  TurnResult result{report.outcome};
  TurnOutcome& outcome = *result.outcome;
  if (outcome != TurnOutcome::done) {
    result.error = report.data.value_or("").substr(0, wire::kTextBytesMax);
  } else if (turn.durable) {
    result.error = read_changes(sent, report.data.value_or(""), result.changes);
    if (result.error.empty()) result.error = check_outbox(sent, result.changes);
    const EntityKind& kind = turn.shard->kind;
    result.changes.has_view = kind.behaviour.view && worker.behaviours[kind.info->name].view;
  } else if (turn.kind == Turn::Kind::deactivate) {
    result.error = read_state(sent, report.data, result);
  }
  if (outcome == TurnOutcome::done && !result.error.empty()) {
    outcome = TurnOutcome::failed;
    result.changes = {};
  }
  worker.on_ended(turn);
  if (outcome == TurnOutcome::done && !worker.leaving) note_deferred(turn);
  if (turn.kind == Turn::Kind::invoke && has_run(outcome)) {
    const bool failed = outcome == TurnOutcome::failed || notes_misfit(turn);
    worker.meter.add(context_.now, turn.letters.size(), failed);
    if (report.elapsed) entities_.dispatcher.on_timed(turn, *report.elapsed);
    for (const Letter& letter : turn.letters) {
      if (letter.traits.outbox && !turn.durable && letter.call && letter.call->slot != 0)
        answer_fences_.add(worker, letter.call);
    }
  }
  if (turn.durable && result.changes.alters_entity())
    workers_.learn_version(worker, turn.shard->kind.info->index, result.changes.version);
  if (turn.kind == Turn::Kind::activate && falls_back(sent, result)) return;
  // An outcome that does not fit its turn counts as a failure, so that nothing is retried forever.
  if (turn.kind == Turn::Kind::deactivate) {
    if (outcome != TurnOutcome::done) outcome = TurnOutcome::failed;
    if (!turn.keeps || (outcome == TurnOutcome::done && !result.saved)) forget(*turn.cell);
  } else if (outcome == TurnOutcome::expired && turn.claim.recalled) {
    outcome = TurnOutcome::skipped;
  } else if (outcome == TurnOutcome::skipped) {
    if (turn.concurrent && turn.letters.front()->traits.chained)
      turn.cell->work->state.set_host(EntityState::Host::interrupted);
    entities_.activations.request_stop(*turn.shard, *turn.cell, StopReason::moved);
  } else if (turn.kind == Turn::Kind::activate && outcome != TurnOutcome::done) {
    outcome = TurnOutcome::inactive;
  }
  if (turn.kind != Turn::Kind::deactivate || !turn.durable)
    return entities_.turns.submit(turn, result);
  const Sender ended{.shard = turn.shard, .source = OutputSource::of(turn.cell->id())};
  entities_.turns.submit(turn, result);
  await_last_commit(worker, sent.activation, ended);
}

void TurnProtocol::on_effect(std::uint64_t session, wire::EffectRequest request) {
  WorkerActivation* const found = activations_.find(request.activation);
  if (found == nullptr || found->worker->session != session ||
      activations_.of(*found->cell) != found) {
    return context_.count(Count::stale_messages);
  }
  if (request.effect.kind == Effect::Kind::keep) return (void)(found->kept = true);
  Cell& cell = *found->cell;
  if (cell.phase() == core::Phase::inactive)
    return context_.count(Count::stale_messages);  // dormant
  if (request.effect.kind == Effect::Kind::save) return entities_.request_save(*found->shard, cell);
  entities_.activations.apply(*found->shard, cell, std::move(request.effect));
}

}  // namespace shardbus::runtime

#include "runtime/backends/shard_protocol.hpp"

#include "base/raised.hpp"
#include "runtime/net/unsent_states.hpp"

namespace shardbus::runtime {

void ShardProtocol::start(Worker& worker, Turn& turn) {
  const std::string& type = turn.shard->kind.info->name;
  if (turn.state && turn.state->size() > wire::kPayloadBytesMax) {
    return entities_.turns.complete(turn, TurnOutcome::inactive, kStateTooLargeForWorker);
  }
  std::string envelope;
  if (turn.state) {
    wire::encode(envelope, wire::Restore{type, {std::string(turn.cell->id()), *turn.state}});
    sessions_.send_state(worker.session, envelope);
  } else if (const Letter* const letter = turn.letters.front()) {
    wire::Message message = letter->message();
    message.type = type;
    message.flags &= wire::kFlagGreeted;
    message.time_left_ms = workers_.time_left_ms(*letter);
    message.correlation = entities_.calls.assign(letter->call.get(), worker.key());
    wire::encode(envelope, message);
    sessions_.send_on_credit(worker.session, envelope);
    worker.meter.add(context_.now, 1, false);
  }
  entities_.turns.complete(turn, TurnOutcome::done);
}

void ShardProtocol::release(const Worker& worker, EntityShard& shard) {
  if (!releases_.try_emplace(shard.key(), Release{&shard, context_.now}).second) return;
  shard.releasing = true;
  std::string envelope;
  const TypeInfo& type = *shard.kind.info;
  wire::encode(envelope, wire::Release{{type.name, shard.id}, type.shard_count});
  sessions_.send_raw(worker.session, envelope);
}

void ShardProtocol::detach(const Worker& worker, EntityShard& shard, Backend::Ending ending) {
  if (ending == Backend::Ending::drained) return;
  if (ending == Backend::Ending::timed_out) return time_out(worker, shard);
  release(worker, shard);  // only so that the worker lets go
  Release& open = releases_.at(shard.key());
  if (open.fate == Release::Fate::keep) {
    const bool lost =
        ending == Backend::Ending::unhosted || shard.mode == EntityShard::Mode::rehosting;
    open.fate = lost ? Release::Fate::lose : Release::Fate::ignore;
  }
  shard.releasing = false;
  requeue(open);
  entities_.calls.fail_assigned(worker.key(), shard.key(), kMovedFromWorker);
}

void ShardProtocol::time_out(const Worker& worker, EntityShard& shard) {
  const TypeInfo& type = *shard.kind.info;
  const auto of_shard = [&](const wire::Restore& state) {
    return state.type == type.name && type.shard_of(state.entity.id) == shard.id;
  };
  for (wire::Restore& state : sessions_.take_back_states(worker.session, of_shard)) {
    if (!shard.releasing) continue;
    entities_.moves.restore(shard, {std::move(state.entity.id), std::move(state.entity.state)});
  }
  context_.count(Count::forced_stops);
  const std::string running = workers_.report_timeout(worker, shard);
  if (shard.releasing) {
    entities_.faults.note_loss(shard,
                               "busy entities (" + running + ") of type " + type.name +
                                   " lost their state: their worker did not return it in time");
  }
  finish(shard);
}

void ShardProtocol::requeue(Release& release) {
  EntityShard& shard = *release.shard;
  for (; !release.returned.empty(); release.returned.pop_back()) {
    std::unique_ptr<Letter>& letter = release.returned.back();
    Work& work = entities_.table.work(shard, shard.cell(letter->message().id));
    letter->sequence = std::min(
        letter->sequence, work.mailbox.empty() ? UINT64_MAX : work.mailbox.front()->sequence - 1);
    EntityTable::note(work, *letter);
    work.mailbox.put_back(std::move(letter));
  }
}

void ShardProtocol::finish(EntityShard& shard) {
  if (auto taken = releases_.extract(shard.key())) requeue(taken.mapped());
  shard.releasing = false;
  workers_.unassign(shard);
}

void ShardProtocol::on_released(const Worker& worker, const TypeInfo* type, wire::Released part) {
  const Raised queue_only(context_.in_user_code);
  const ShardId shard = part.shard.shard;
  const std::uint64_t key =
      type == nullptr ? UINT64_MAX : std::uint64_t{type->index} << 32 | shard.value;
  const auto found = releases_.find(key);
  Release* const open =
      found != releases_.end() && worker.shards.contains(key) ? &found->second : nullptr;
  const bool keeps = open != nullptr && open->fate == Release::Fate::keep;
  if (open == nullptr)
    refuse(worker, part, Errc::stale_owner, "nobody waits for the shard any more");
  if (type == nullptr) return;
  if (open != nullptr && open->fate == Release::Fate::lose) {
    entities_.moves.lost().add(*type, shard, part.states.size());
  } else if (keeps && !take_states(*open, part.states)) {
    refuse(worker, part, Errc::too_large, "the shard has more than a node takes back");
  }
  for (const std::string& raw : part.unbegun) {
    take_message(worker, *type, shard, raw, keeps ? open : nullptr);
  }
  if (open != nullptr && !part.more) finish(*open->shard);
}

// All or none of them.
bool ShardProtocol::take_states(Release& release, std::vector<wire::EntityState>& states) {
  std::size_t bytes = release.state_bytes;
  for (const wire::EntityState& entity : states) bytes += entity.id.size() + entity.state.size();
  if (release.states + states.size() > context_.config.release_entities ||
      bytes > context_.config.release_bytes) {
    return false;
  }
  release.states += states.size();
  release.state_bytes = bytes;
  for (wire::EntityState& entity : states) {
    entities_.moves.restore(*release.shard, {std::move(entity.id), std::move(entity.state)});
  }
  return true;
}

// Undoes the sending. Without a `release`, the shard has gone and its asks have already failed.
void ShardProtocol::take_message(const Worker& worker, const TypeInfo& type, ShardId shard,
                                 std::string_view raw, Release* release) {
  wire::Envelope envelope;
  const bool read = wire::next_envelope(raw, envelope) == Errc::ok && raw.empty();
  const bool ask = envelope.kind == wire::Kind::ask;
  wire::Message& message = envelope.message;
  if (!read || (!ask && envelope.kind != wire::Kind::tell) || message.type != type.name ||
      type.shard_of(message.id) != shard) {
    return context_.count(Count::malformed_frames);
  }
  if (release == nullptr) {
    if (!ask) context_.drop_tell(TellName::of(message), Errc::stale_owner, "the shard moved on");
    return;
  }
  const std::optional<Caller> taken =
      ask ? entities_.calls.take_back(message.correlation.slot, worker.key()) : Caller{};
  if (!taken) return;
  const Caller caller = *taken;
  if (const auto operation = wire::parse_headers(message.headers).operation)
    release->shard->kind.history->forget(core::OperationKey{shard.value, message.id, *operation});
  message.correlation = {{}, NodeKey{caller.address.node}, caller.address.slot};
  const Backlog& backlog = *release->shard->backlog;
  if (backlog.bytes + message.bytes() + kLetterOverhead >
      (ask ? backlog.byte_limit : context_.tell_limit().bytes)) {
    constexpr std::string_view kFull = "too much waits for the shard's next host";
    return ask ? entities_.calls.answer(caller.address, {Errc::overloaded, kFull, {}})
               : context_.drop_tell(TellName::of(message), Errc::overloaded, kFull);
  }
  release->returned.push_back(
      entities_.table.make_letter(*release->shard, 0, message, caller.deadline));
  release->returned.back()->traits = traits_of(release->shard->kind, message);
}

void ShardProtocol::refuse(const Worker& worker, const wire::Released& part, Errc code,
                           const std::string& why) {
  context_.count(Count::refused_releases);
  context_.count(Count::states_lost, part.states.size());
  context_.listener->log(LogLevel::warn, "worker.release_refused",
                         "worker=" + worker.label + " type=" + part.shard.type +
                             " shard=" + std::to_string(part.shard.shard.value) +
                             " entities=" + std::to_string(part.states.size()) +
                             " messages=" + std::to_string(part.unbegun.size()) + " reason=" + why);
  std::string envelope;
  wire::encode(envelope, wire::Reply{{}, static_cast<std::uint16_t>(code), why, {}});
  sessions_.send_raw(worker.session, envelope);
}

void ShardProtocol::on_worker_gone(const Worker& worker, Catalog& catalog,
                                   std::vector<std::string> unsent) {
  for (std::string& frame : unsent) {
    for (wire::Restore& state : take_unsent_states(frame, [](const auto&) { return true; })) {
      const TypeInfo& type = *catalog.find(state.type);
      const ShardId id = type.shard_of(state.entity.id);
      const auto held = worker.shards.find(std::uint64_t{type.index} << 32 | id.value);
      if (held == worker.shards.end()) {
        entities_.moves.lost().add(type, id, 1);
      } else if (held->second->releasing || !is_releasing(*held->second)) {  // else outdated
        entities_.moves.restore(*held->second,
                                {std::move(state.entity.id), std::move(state.entity.state)});
      }
    }
  }
  while (!worker.shards.empty()) finish(*worker.shards.begin()->second);
}

// The first check, at half time, only asks the worker whether it has read the RELEASE.
Time ShardProtocol::next_check(const Release& open) const {
  constexpr Duration kRecheck = milliseconds(50);
  const Duration timeout = context_.config.handoff_timeout;
  if (open.checked <= open.since) return open.since + timeout / 2;
  return std::max(open.since + timeout, open.checked + kRecheck);
}

void ShardProtocol::tick() {
  const Raised queue_only(context_.in_user_code);
  for (auto at = releases_.begin(); at != releases_.end();) {
    Release& open = (at++)->second;
    if (context_.now < next_check(open)) continue;
    open.checked = context_.now;
    Worker& worker = *workers_.assigned(*open.shard);
    if (!worker.pings.may_start_unread(context_, sessions_, worker.session, open.since) &&
        context_.now - open.since >= context_.config.handoff_timeout)
      time_out(worker, *open.shard);
  }
}

Time ShardProtocol::next_deadline() const {
  Time next = kNever;
  for (const auto& [key, open] : releases_) {
    next = std::min(next, next_check(open));
  }
  return next;
}

}  // namespace shardbus::runtime

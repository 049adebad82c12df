// Shards that workers give back: because they move, because they are lost here, or because the
// worker wants to go.
#include <algorithm>
#include <iterator>
#include <utility>

#include "runtime/data/front_door.hpp"
#include "runtime/data/hosts.hpp"
#include "runtime/data/workers.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::string_view kMovedOn = "the shard moved on while the worker had the message";

// For the log: ids are any bytes, which it writes as it sees fit; a few tell enough.
std::string listed(const std::set<std::string>& ids) {
  constexpr std::size_t kMost = 8;
  std::string text;
  std::size_t named = 0;
  for (const std::string& id : ids) {
    if (named++ == kMost) return text + ",...";
    text += (text.empty() ? "" : ",") + id;
  }
  return ids.empty() ? "unknown" : text;
}

}  // namespace

void Workers::give_back(std::uint64_t session) {
  const auto found = workers_.find(session);
  if (found == workers_.end()) return;
  Worker& worker = found->second;
  worker.parting = true;
  const std::vector<Type*> types = std::exchange(worker.types, {});
  for (Type* const type : types) std::erase(hosting_of(*type).workers, session);
  context_.hosts->announce();
  for (Type* const type : types) {
    std::vector<std::uint64_t>& worker_of = hosting_of(*type).worker_of;
    for (std::uint32_t i = 0; i < worker_of.size(); ++i) {
      if (worker_of[i] != session) continue;
      worker_of[i] = 0;
      if (worker.releasing.contains({type->index, i})) continue;
      release(*type, ShardId{i}, session, Releasing::Then::stay);
    }
  }
  set_aside(worker);
  say_goodbye_if_parted(session);
}

void Workers::send_away(const std::vector<std::string>& types) {
  std::set<std::uint64_t> going;
  for (const std::string& name : types) {
    Type* const type = context_.dispatch->find_type(name);
    if (type == nullptr) continue;
    const std::vector<std::uint64_t>& workers = hosting_of(*type).workers;
    going.insert(workers.begin(), workers.end());
  }
  for (const std::uint64_t session : going) give_back(session);
}

void Workers::say_goodbye_if_parted(std::uint64_t session) {
  const auto found = workers_.find(session);
  if (found == workers_.end() || !found->second.parting || !found->second.releasing.empty()) return;
  found->second.parting = false;
  std::string envelope;
  wire::encode_empty(envelope, wire::Kind::goodbye);
  context_.front->send_raw(session, envelope);
}

bool Workers::stop(Type& type, ShardId shard) {
  const std::uint64_t session = hosting_of(type).worker_of[shard.value];
  const auto worker = workers_.find(session);
  if (worker != workers_.end()) {
    release(type, shard, session, Releasing::Then::stream);
    set_aside(worker->second);
    return true;
  }
  Releasing* const part = releasing_of(type, shard);
  if (part == nullptr || part->over()) return false;
  part->then = Releasing::Then::stream;
  return true;
}

Workers::Releasing* Workers::releasing_of(const Type& type, ShardId shard) {
  for (auto& [session, worker] : workers_) {
    const auto part = worker.releasing.find({type.index, shard.value});
    if (part != worker.releasing.end()) return &part->second;
  }
  return nullptr;
}

void Workers::release(const Type& type, ShardId shard, std::uint64_t session,
                      Releasing::Then then) {
  workers_.at(session).releasing[{type.index, shard.value}] = {.since = context_.now, .then = then};
  std::string envelope;
  wire::encode(envelope, wire::Release{{type.name, shard}, type.shard_count});
  context_.front->send_raw(session, envelope);
}

// What waits for the worker's credit, and is of a shard that it gives back, does not go there.
void Workers::set_aside(Worker& worker) {
  std::erase_if(worker.waiting, [&worker](auto& entry) {
    auto& [type, waiting] = entry;
    const auto part = worker.releasing.find({type->index, waiting.shard.value});
    if (part == worker.releasing.end()) return false;
    part->second.waiting.push_back(std::move(waiting));
    return true;
  });
}

// Asks for the shard back only so that the worker lets go: what it sends along is of a life that is
// over.
void Workers::drop(Type& type, ShardId shard, bool fenced, std::vector<core::Parked>& unstarted) {
  const Releasing::Then over = fenced ? Releasing::Then::nothing : Releasing::Then::lose;
  const std::pair place{type.index, shard.value};
  const std::uint64_t assigned = std::exchange(hosting_of(type).worker_of[shard.value], 0);
  std::vector<std::uint64_t> sessions;
  for (auto& [session, worker] : workers_) {
    const bool gives = worker.releasing.contains(place);
    if (!gives && session != assigned) continue;
    if (!gives) release(type, shard, session, over);
    set_aside(worker);
    Releasing& part = worker.releasing.at(place);
    if (!part.over()) {
      part.then = part.then == Releasing::Then::stay ? Releasing::Then::lose : over;
      if (part.then == Releasing::Then::lose) note_lost(type, shard, part.states.size());
    }
    part.states.clear();
    sessions.push_back(session);
  }
  take_messages(type, shard, unstarted);
  for (const std::uint64_t session : sessions) {
    (void)context_.dispatch->fail_relays(key_of(session), type.index, shard, kMovedOn);
  }
  note_lost(type, shard, take_states(type, shard).size());
}

void Workers::on_released(std::uint64_t session, wire::Released message) {
  Type* type = context_.dispatch->find_type(message.shard.type);
  const auto found = workers_.find(session);
  if (found == workers_.end()) return;
  auto& releasing = found->second.releasing;
  const auto place =
      type == nullptr ? releasing.end() : releasing.find({type->index, message.shard.shard.value});
  if (place == releasing.end()) {
    refuse_release(session, message, Errc::stale_owner, "nobody waits for the shard any more");
    if (type == nullptr) return;
    Releasing over{.then = Releasing::Then::nothing};
    for (const std::string& raw : message.unbegun) take_unbegun(session, message.shard, raw, over);
    return;
  }
  Releasing& part = place->second;
  if (part.then == Releasing::Then::lose) {
    note_lost(*type, message.shard.shard, message.states.size());
  } else if (!part.over() && !take_part(part, message.states)) {
    refuse_release(session, message, Errc::too_large, "the shard has more than a node takes back");
  }
  for (const std::string& raw : message.unbegun) take_unbegun(session, message.shard, raw, part);
  if (message.more) return;
  released(*type, message.shard.shard, session, std::move(releasing.extract(place).mapped()));
  say_goodbye_if_parted(session);
}

void Workers::refuse_release(std::uint64_t session, const wire::Released& part, Errc code,
                             const std::string& why) {
  context_.count(Count::refused_releases);
  for (std::size_t i = 0; i < part.states.size(); ++i) context_.count(Count::states_lost);
  context_.listener->log(LogLevel::warn, "worker.release_refused",
                         "worker=" + workers_.at(session).label + " type=" + part.shard.type +
                             " shard=" + std::to_string(part.shard.shard.value) +
                             " entities=" + std::to_string(part.states.size()) +
                             " messages=" + std::to_string(part.unbegun.size()) + " reason=" + why);
  std::string envelope;
  wire::encode(envelope, wire::Reply{{}, static_cast<std::uint16_t>(code), why, {}});
  context_.front->send_raw(session, envelope);
}

// All or none of them.
bool Workers::take_part(Releasing& part, std::vector<wire::EntityState>& states) {
  std::size_t bytes = part.state_bytes;
  for (const wire::EntityState& entity : states) bytes += entity.id.size() + entity.state.size();
  if (part.states.size() + states.size() > context_.config.release_entities ||
      bytes > context_.config.release_bytes) {
    return false;
  }
  part.state_bytes = bytes;
  for (wire::EntityState& entity : states) {
    part.states.push_back({std::move(entity.id), std::move(entity.state)});
  }
  return true;
}

// It is as if the message had never been sent to the worker. Its sender's number was not told
// there; nobody judges it any more, as it was accepted already.
void Workers::take_unbegun(std::uint64_t session, const ShardName& shard, std::string_view raw,
                           Releasing& part) {
  wire::Envelope envelope;
  const bool read = wire::next_envelope(raw, envelope) == Errc::ok && raw.empty();
  const bool ask = envelope.kind == wire::Kind::ask;
  wire::Message& message = envelope.message;
  const Type* type = context_.dispatch->find_type(shard.type);
  if (!read || (!ask && envelope.kind != wire::Kind::tell) || message.type != shard.type ||
      shard_of(message.id, type->shard_count) != shard.shard) {
    return context_.count(Count::malformed_frames);
  }
  if (part.over()) {
    if (!ask) context_.dispatch->refuse(kNoNode, 0, Errc::stale_owner, "the shard moved on");
    return;
  }
  core::Parked parked{0, message.generation, {}, kNever, kNoNode, 0};
  if (ask) {
    auto taken = context_.dispatch->take_relay(message.correlation.slot, key_of(session));
    if (!taken.has_value()) return;
    parked.deadline = taken->deadline;
    parked.asker = taken->origin.node;
    parked.slot = taken->origin.slot;
    message.correlation = {{}, parked.asker, parked.slot};
  }
  wire::encode(parked.envelope, message);
  const std::size_t bytes = parked.envelope.size();
  if (part.waiting.size() + part.returned.size() >= context_.config.buffered_messages ||
      waiting_bytes_ + bytes > context_.config.buffered_bytes) {
    return context_.dispatch->refuse(parked.asker, parked.slot, Errc::overloaded,
                                     "too much waits for the shard's next host");
  }
  Waiting waiting{shard.shard, std::move(parked)};
  waiting.lease = ByteLease(waiting_bytes_, bytes);
  part.returned.push_back(std::move(waiting));
}

void Workers::take_messages(Type& type, ShardId shard, std::vector<core::Parked>& unstarted) {
  if (Releasing* const part = releasing_of(type, shard)) {
    for (Waiting& waiting : part->returned) unstarted.push_back(std::move(waiting.message));
    for (Waiting& waiting : part->waiting) unstarted.push_back(std::move(waiting.message));
    part->waiting.clear();
    part->returned.clear();
  }
  std::erase_if(hosting_of(type).orphans, [&](Waiting& waiting) {
    if (waiting.shard != shard) return false;
    unstarted.push_back(std::move(waiting.message));
    return true;
  });
}

// The worker has let go of the shard, or is not waited for any more.
void Workers::released(Type& type, ShardId shard, std::uint64_t session, Releasing part) {
  std::uint64_t& assigned = hosting_of(type).worker_of[shard.value];
  if (assigned == session) assigned = 0;
  if (part.then == Releasing::Then::stream) {
    std::vector<core::Parked> unstarted;
    for (Waiting& waiting : part.returned) unstarted.push_back(std::move(waiting.message));
    for (Waiting& waiting : part.waiting) unstarted.push_back(std::move(waiting.message));
    take_messages(type, shard, unstarted);
    return context_.dispatch->on_stopped(type, shard, std::move(part.states), std::move(unstarted));
  }
  // Of a shard that came here again meanwhile, states may wait for this.
  if (part.over()) settle(type);
  for (core::SavedEntity& entity : part.states) {
    context_.hosts->restore(type, shard, std::move(entity));
  }
  for (Waiting& waiting : part.returned) settle(type, std::move(waiting));
  for (Waiting& waiting : part.waiting) settle(type, std::move(waiting));
}

// A handler that does not end must not hold up the others: what the worker has sent so far counts,
// the rest stays behind.
void Workers::force_releases() {
  std::vector<std::pair<std::uint64_t, std::pair<std::uint32_t, std::uint32_t>>> overdue;
  for (const auto& [session, worker] : workers_) {
    for (const auto& [key, part] : worker.releasing) {
      if (context_.now - part.since < context_.config.handoff_timeout) continue;
      overdue.emplace_back(session, key);
    }
  }
  for (const auto& [session, key] : overdue) {
    const auto found = workers_.find(session);
    if (found == workers_.end() || !found->second.releasing.contains(key)) continue;
    Releasing part = std::move(found->second.releasing.at(key));
    found->second.releasing.erase(key);
    Type& type = *hostings_[key.first].type;
    const ShardId shard{key.second};
    const std::string label = found->second.label;
    std::ranges::move(context_.front->take_back_states(session, type, shard),
                      std::back_inserter(part.states));
    std::set<std::string> running =
        context_.dispatch->fail_relays(key_of(session), key.first, shard, kMovedOn);
    for (const core::SavedEntity& saved : part.states) running.erase(saved.id);
    context_.count(Count::forced_stops);
    context_.listener->log(
        LogLevel::warn, "worker.forced_stop",
        "worker=" + label + " type=" + type.name + " shard=" + std::to_string(key.second) +
            " saved=" + std::to_string(part.states.size()) + " running=" + listed(running));
    released(type, shard, session, std::move(part));
    say_goodbye_if_parted(session);
  }
}

}  // namespace shardbus::runtime

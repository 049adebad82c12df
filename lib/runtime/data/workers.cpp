// Which worker has which shard, and how its messages get there.
#include "runtime/data/workers.hpp"

#include <algorithm>
#include <utility>

#include "core/delivery/refusals.hpp"
#include "runtime/data/front_door.hpp"
#include "runtime/data/hosts.hpp"

namespace shardbus::runtime {

Workers::Hosting& Workers::hosting_of(Type& type) {
  Hosting& hosting = hostings_[type.index];
  hosting.type = &type;
  hosting.worker_of.resize(type.shard_count);  // it may change while nothing uses the type
  return hosting;
}

bool Workers::has(const Type& type) const {
  const auto found = hostings_.find(type.index);
  return found != hostings_.end() && !found->second.workers.empty();
}

bool Workers::keeps(const Type& type) const {
  const auto found = hostings_.find(type.index);
  return found != hostings_.end() &&
         !(found->second.orphans.empty() && found->second.orphan_states.empty());
}

void Workers::add(std::uint64_t session, const std::string& label,
                  const std::vector<HostedType>& types) {
  Worker& worker = workers_[session];
  worker.label = label;
  for (const HostedType& offered : types) {
    const std::string mismatch = context_.hosts->mismatch({offered});
    if (!mismatch.empty()) {
      std::string envelope;
      wire::encode(envelope,
                   wire::Reject{static_cast<std::uint16_t>(Errc::config_mismatch), mismatch, 0});
      context_.front->send_raw(session, envelope);
      continue;
    }
    Type* const type = context_.hosts->admit(offered);
    std::vector<std::uint64_t>& workers = hosting_of(*type).workers;
    if (std::find(workers.begin(), workers.end(), session) != workers.end()) continue;
    worker.parting = false;
    worker.types.push_back(type);
    workers.push_back(session);
    settle(*type);
  }
  context_.hosts->announce();
}

void Workers::remove(std::uint64_t session, std::vector<std::string> unsent) {
  auto taken = workers_.extract(session);
  if (taken.empty()) return;
  Worker& worker = taken.mapped();
  context_.dispatch->fail_target(key_of(session), Errc::unknown_outcome,
                                 "the worker that had the message is gone");
  keep_unsent_states(session, worker, unsent);
  for (Type* const type : worker.types) {
    Hosting& hosting = hosting_of(*type);
    std::erase(hosting.workers, session);
    std::replace(hosting.worker_of.begin(), hosting.worker_of.end(), session, std::uint64_t{0});
  }
  context_.hosts->announce();
  for (Type* const type : worker.types) settle(*type);
  for (auto& [place, part] : worker.releasing) {
    released(*hostings_[place.first].type, ShardId{place.second}, session, std::move(part));
  }
  for (auto& [type, waiting] : worker.waiting) deliver(*type, std::move(waiting));
}

// What they have got is over, as if they had gone; they may greet again and hear why not.
void Workers::dismiss(Type& type, std::string_view why) {
  const std::vector<std::uint64_t> workers = hosting_of(type).workers;
  for (const std::uint64_t session : workers) context_.front->dismiss(session, why);
}

std::uint64_t Workers::choose(Hosting& hosting, ShardId shard) {
  std::uint64_t& assigned = hosting.worker_of[shard.value];
  if (assigned != 0 || hosting.workers.empty()) return assigned;
  // Until a worker has given it back, another life would meet the older one there.
  if (releasing_of(*hosting.type, shard) != nullptr) return 0;
  const auto load = [&](std::uint64_t worker) {
    return std::ranges::count(hosting.worker_of, worker);
  };
  assigned = *std::ranges::min_element(hosting.workers, {}, load);
  return assigned;
}

void Workers::deliver(Type& type, Waiting waiting) {
  Hosting& hosting = hosting_of(type);
  const std::uint64_t session = choose(hosting, waiting.shard);
  const core::Parked& parked = waiting.message;
  const auto worker = workers_.find(session);
  Releasing* const part = worker == workers_.end() ? releasing_of(type, waiting.shard) : nullptr;
  auto& orphans = part != nullptr ? part->waiting : hosting.orphans;
  const std::size_t returned = part != nullptr ? part->returned.size() : 0;
  const std::size_t backlog =
      worker != workers_.end() ? worker->second.waiting.size() : orphans.size() + returned;
  const std::size_t bytes = parked.envelope.size();
  waiting.lease = {};
  if (backlog >= context_.config.buffered_messages ||
      waiting_bytes_ + bytes > context_.config.buffered_bytes) {
    return context_.dispatch->refuse(parked.asker, parked.slot, Errc::overloaded,
                                     "the worker is behind");
  }
  if (worker == workers_.end()) {
    waiting.lease = ByteLease(waiting_bytes_, bytes);
    waiting.since = context_.now;
    orphans.push_back(std::move(waiting));
  } else if (backlog > 0 || !pass(session, type, waiting)) {
    waiting.lease = ByteLease(waiting_bytes_, bytes);
    worker->second.waiting.emplace_back(&type, std::move(waiting));
  }
}

bool Workers::pass(std::uint64_t session, const Type& type, const Waiting& waiting) {
  const core::Parked& parked = waiting.message;
  wire::Message message = wire::own_envelope(parked.envelope).message;
  if (parked.asker == kNoNode) return context_.front->send_to_worker(session, message);
  if (parked.deadline <= context_.now) return true;  // the caller's node reports the timeout
  if (parked.deadline != kNever) {  // the worker counts from when it receives the ask
    message.time_left_ms = static_cast<std::uint32_t>(
        std::chrono::ceil<milliseconds>(parked.deadline - context_.now).count());
  }
  // The worker answers to a slot of ours, so that its death can end the ask.
  const Time deadline = parked.deadline == kNever
                            ? context_.now + milliseconds(wire::kTimeLeftMsMax)
                            : parked.deadline;
  AskOrigin origin;
  origin.node = parked.asker;
  origin.slot = parked.slot;
  origin.type = type.index;
  origin.shard = waiting.shard;
  origin.opaque = message.id;
  const std::uint64_t slot =
      context_.dispatch->open_relay(std::move(origin), key_of(session), deadline);
  if (slot == 0) {
    context_.dispatch->refuse(parked.asker, parked.slot, Errc::overloaded, core::kAsksFull);
    return true;
  }
  message.correlation = {{}, context_.self(), slot};
  if (context_.front->send_to_worker(session, message)) return true;
  context_.dispatch->close_relay(slot);
  return false;
}

void Workers::on_credit(std::uint64_t session) {
  const auto found = workers_.find(session);
  if (found == workers_.end()) return;
  auto& waiting = found->second.waiting;
  while (!waiting.empty() && pass(session, *waiting.front().first, waiting.front().second)) {
    waiting.pop_front();
  }
}

void Workers::restore(Type& type, ShardId shard, core::SavedEntity entity) {
  Hosting& hosting = hosting_of(type);
  const std::uint64_t worker = choose(hosting, shard);
  if (worker == 0) {
    hosting.orphan_states.emplace_back(shard, std::move(entity));
    return;
  }
  std::string envelope;
  wire::encode(envelope, wire::Restore{type.name, {entity.id, entity.state}});
  context_.front->send_state(worker, envelope);
}

void Workers::settle(Type& type) {
  Hosting& hosting = hosting_of(type);
  for (auto& [shard, entity] : std::exchange(hosting.orphan_states, {})) {
    context_.hosts->restore(type, shard, std::move(entity));
  }
  for (Waiting& orphan : std::exchange(hosting.orphans, {})) settle(type, std::move(orphan));
}

void Workers::settle(Type& type, Waiting waiting) {
  if (!context_.hosts->runs(type)) return deliver(type, std::move(waiting));
  const core::Parked& parked = waiting.message;
  context_.hosts->deliver(type, waiting.shard, parked.sender,
                          wire::own_envelope(parked.envelope).message, parked.deadline, false);
}

void Workers::tick() {
  force_releases();
  for (auto& [index, hosting] : hostings_) expire_orphans(hosting);
  tell_of_lost();
}

// While the node leaves they go along with their shard, once somebody hosts it.
void Workers::expire_orphans(Hosting& hosting) {
  std::vector<core::Parked> over;
  if (leaving_) {
    std::erase_if(hosting.orphans, [&](Waiting& orphan) {
      if (orphan.message.deadline > context_.now) return false;
      over.push_back(std::move(orphan.message));
      return true;
    });
  } else {
    while (!hosting.orphans.empty() &&
           context_.now - hosting.orphans.front().since >= context_.config.unknown_type_wait) {
      over.push_back(std::move(hosting.orphans.front().message));
      hosting.orphans.pop_front();
    }
  }
  for (const core::Parked& parked : over) {
    context_.dispatch->refuse(parked.asker, parked.slot,
                              leaving_ ? Errc::expired : Errc::no_such_type,
                              "no host of " + hosting.type->name + " is left");
  }
}

Time Workers::next_deadline() const {
  constexpr Duration kLeaveCheck = std::chrono::milliseconds(100);
  Time next = lost_ ? context_.now : kNever;
  for (const auto& [session, worker] : workers_) {
    for (const auto& [place, part] : worker.releasing) {
      next = std::min(next, part.since + context_.config.handoff_timeout);
    }
  }
  for (const auto& [index, hosting] : hostings_) {
    if (hosting.orphans.empty()) continue;
    next = std::min(next, leaving_
                              ? context_.now + kLeaveCheck
                              : hosting.orphans.front().since + context_.config.unknown_type_wait);
  }
  return next;
}

}  // namespace shardbus::runtime

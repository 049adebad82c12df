#include "runtime/backends/remote_backend.hpp"

#include "base/raised.hpp"
#include "runtime/backends/runs_0_3.hpp"

namespace shardbus::runtime {

Pause RemoteBackend::credit(const Worker& worker, const EntityShard& shard, std::size_t bytes) {
  // With the letter's own overhead, at least what an envelope adds to a message.
  constexpr std::size_t kEnvelopeOverhead = 72;
  const std::size_t needed = bytes + kEnvelopeOverhead + shard.kind.info->name.size();
  return sessions_.has_credit(worker.session, needed) ? Pause::none : Pause::no_credit;
}

Pause RemoteBackend::check(EntityShard& shard) {
  Worker* const home = workers_.assign(shard);
  if (home == nullptr) return Pause::no_host;
  const TypeInfo& type = *shard.kind.info;
  if (type.releases->holds_any_back() &&
      !type.releases->may_serve(home->profiles[type.index].release))
    return Pause::no_store;
  return by_shard_.is_releasing(shard) ? Pause::no_credit : Pause::none;
}

Pause RemoteBackend::route(Work& work, Letter* letter) {
  routed_ = router_.route(work, letter);
  if (routed_ == nullptr) return Pause::entity;
  if (routed_->finishing && (letter == nullptr || !stopping_.admits(*routed_, work, *letter)))
      [[unlikely]]
    return Pause::entity;  // until the worker retires
  if (letter == nullptr) return Pause::none;
  if (!wind_down_.admits(work, *letter)) [[unlikely]]
    return Pause::entity;
  if (letter->traits.suspect) {
    const bool dead = context_.wire->front_is_gone(sessions_.find(routed_->session)->connection);
    if (!suspects_.admit(*routed_, dead, work, *letter)) return Pause::entity;
  }
  return credit(*routed_, *work.shard, letter->bytes);
}

void RemoteBackend::tick() {
  by_turn_.answer_fences().tick();
  stopping_.tick();
  workers_.tick();
  by_shard_.tick();
  balancer_.tick();
}

// Messages that only wait in the worker must leave credit for those that could run there, above all
// for the calls that its handlers are waiting for.
bool RemoteBackend::may_follow(Work& work, Letter& letter) {
  constexpr std::size_t kBytesPerEntity = std::size_t{1} << 20;
  constexpr std::size_t kPerNode = 16384;
  const std::size_t ahead = work.turns.size();
  if (ahead >= work.shard->kind.behaviour.mailbox_messages ||
      ahead * letter.bytes > kBytesPerEntity || by_turn_.in_flight() >= kPerNode)
    return false;
  const Worker& worker = *workers_.activations().of(*work.cell)->worker;
  Host& pool = worker.host_of(letter);
  return sessions_.has_spare_credit(worker.session, letter.bytes) &&
         (pool.slots.bounded() ? entities_.dispatcher.admit_follower(work, letter, pool)
                               : may_follow_untimed(work, letter));
}

std::uint64_t RemoteBackend::queue_of(const EntityShard& shard, std::string_view method) {
  const Worker* const worker = workers_.likely_home(shard);
  if (worker == nullptr) return 0;
  return worker->session * WorkerProcess::kPoolsMax +
         worker->pool_of(shard.kind.info->name, method);
}

void RemoteBackend::start(const std::shared_ptr<Turn>& turn) {
  Worker* worker = routed_;
  if (turn->kind == Turn::Kind::deactivate) {
    worker = workers_.activations().of(*turn->cell)->worker;
  } else if (turn->keeps) {  // it only loads the state of an arriving shard
    worker = workers_.assigned(*turn->shard);
  }
  if (!worker->lifecycle) return by_shard_.start(*worker, *turn);
  const TypeInfo& type = *turn->shard->kind.info;
  if (type.releases->has_gaps() || has_adaptable_payload(*turn)) [[unlikely]]
    narrow_payloads(*turn, worker->profiles[type.index].release);
  Suspects::on_started(*worker, *turn);
  by_turn_.start(*worker, turn);
}

// An interrupted activation would skip the reentrant calls that its handlers are waiting for.
// The worker would also skip the saves that the replies through kept ports wait for.
void RemoteBackend::cancel(Cell& cell) {
  const EntityShard& shard = *cell.work->shard;
  const EntityKind& kind = shard.kind;
  // Any handler may be the first to keep a port. Turns with a slot are recalled if they take long.
  const bool may_keep_port = kind.durable != nullptr && shard.mode == EntityShard::Mode::moving &&
                             cell.work->turns.front()->claim.host != nullptr &&
                             port_wait(shard, cell) != Duration::zero();
  if (!kind.overlaps && !kind.methods.keep_ports && !may_keep_port) by_turn_.cancel(cell, false);
}

void RemoteBackend::forget(Cell& cell) {
  by_turn_.cancel(cell, true);
  by_turn_.forget(cell);
}

void RemoteBackend::interrupt(EntityShard& shard, std::string_view why) {
  entities_.calls.fail_assigned(std::nullopt, shard.key(), why);
}

void RemoteBackend::drain(EntityShard& shard) {
  const Worker* const worker = workers_.assigned(shard);
  if (worker != nullptr && !worker->lifecycle) by_shard_.release(*worker, shard);
}

std::uint64_t RemoteBackend::worker_of(const EntityShard& shard) {
  const Worker* const worker = workers_.assigned(shard);
  return worker == nullptr ? 0 : worker->session;
}

bool RemoteBackend::awaits_its_worker(const EntityShard& shard) {
  return workers_.node_leaves() && shard.mode == EntityShard::Mode::rehosting &&
         workers_.lingers(shard) && !catalog_.hosted_elsewhere(shard.kind.info->name);
}

bool RemoteBackend::host_leaves(const EntityShard& shard) {
  const Worker* const worker = workers_.assigned(shard);
  return worker != nullptr && worker->leaving && worker->has_deadline;
}

std::optional<Duration> RemoteBackend::port_wait(const EntityShard& shard, const Cell& cell) {
  const WorkerActivation* const active = workers_.activations().of(cell);
  if (active == nullptr) return Backend::port_wait(shard, cell);
  return active->worker->behaviours[shard.kind.info->name].port_wait;
}

PortLimits RemoteBackend::port_limits(const Cell& cell) {
  const Worker& worker = *workers_.activations().of(cell)->worker;
  if (!worker.stops || !worker.has_deadline) return {};
  return {worker.winds_down_until, worker.replies_until};
}

bool RemoteBackend::may_start_unread(const EntityShard& shard, Time sent_until) {
  bool unread = false;
  const auto probe = [&](Worker& worker, Time sent) {
    unread |= worker.pings.may_start_unread(context_, sessions_, worker.session, sent);
  };
  if (Worker* const worker = workers_.assigned(shard)) probe(*worker, sent_until);
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work == nullptr || cell->work->turns.empty()) continue;
    if (const WorkerActivation* const one = workers_.activations().of(*cell))
      probe(*one->worker, std::max(sent_until, cell->work->turns.back()->since));
  }
  return unread;
}

bool RemoteBackend::cancel_queued(const EntityShard& shard, Time since) {
  bool found = false;
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work == nullptr || cell->work->turns.empty()) continue;
    if (cell->work->turns.back()->since < since || workers_.activations().of(*cell) == nullptr)
      continue;
    by_turn_.cancel(*cell, false);
    found = true;
  }
  return found;
}

void RemoteBackend::on_pong(std::uint64_t session) {
  if (Worker* const worker = workers_.find(session)) worker->pings.on_pong();
  by_turn_.answer_fences().on_pong(session);
}

bool RemoteBackend::keeps_objects(const EntityShard& shard) {
  const Worker* const worker = workers_.assigned(shard);
  return worker != nullptr && worker->transfer && !worker->leaving && shard.kind.local == nullptr;
}

bool RemoteBackend::can_resume(const EntityShard& shard) {
  const Worker* const worker = workers_.assigned(shard);
  return worker != nullptr && worker->lifecycle && !worker->leaving && shard.kind.local == nullptr;
}

bool RemoteBackend::prepare_host(EntityShard& shard, bool large) {
  const Worker* const worker = workers_.assign_loader(shard, large);
  return !large || worker == nullptr || worker->transfer;
}

void RemoteBackend::detach(EntityShard& shard, Ending ending) {
  if (shard.mode == EntityShard::Mode::moving) workers_.note_departure(shard);
  const Worker* const worker = workers_.assigned(shard);
  if (worker == nullptr) return;
  if (!worker->lifecycle) return by_shard_.detach(*worker, shard, ending);
  if (ending == Ending::timed_out) {
    workers_.report_timeout(*worker, shard);
  } else if (ending != Ending::drained) {
    entities_.calls.fail_assigned(std::nullopt, shard.key(), kMovedFromWorker);
  }
  workers_.unassign(shard);
}

bool RemoteBackend::on_envelope(std::uint64_t session, const wire::Envelope& envelope) {
  if (envelope.kind == wire::Kind::completed) {
    wire::Completed completed;
    if (wire::decode(envelope, completed) != Errc::ok) return false;
    Worker& worker = *workers_.find(session);
    by_turn_.on_completed(worker, completed);
    suspects_.on_completed(worker);
  } else if (envelope.kind == wire::Kind::part) {
    wire::Part part;
    if (wire::decode(envelope, part) != Errc::ok) return false;
    by_turn_.on_part(session, part);
  } else if (envelope.kind == wire::Kind::part_ack) {
    wire::PartAck ack;
    if (wire::decode(envelope, ack) != Errc::ok) return false;
    by_turn_.on_part_ack(session, ack);
  } else if (envelope.kind == wire::Kind::effect) {
    wire::EffectRequest request;
    if (wire::decode(envelope, request) != Errc::ok) return false;
    by_turn_.on_effect(session, std::move(request));
  } else {
    wire::Released released;
    if (wire::decode(envelope, released) != Errc::ok) return false;
    const TypeInfo* const type = catalog_.find(released.shard.type);
    by_shard_.on_released(*workers_.find(session), type, std::move(released));
  }
  return true;
}

void RemoteBackend::on_worker_gone(std::uint64_t session, std::vector<std::string> unsent,
                                   std::string_view why, LostHost host) {
  const Raised queue_only(context_.in_user_code);
  Worker& worker = *workers_.find(session);
  if (!worker.lifecycle) by_shard_.on_worker_gone(worker, catalog_, std::move(unsent));
  WorkerActivations& activations = workers_.activations();
  for (const std::uint64_t number : activations.in(worker)) {
    const WorkerActivation* const one = activations.find(number);
    if (one == nullptr) continue;
    const bool is_fallback = activations.of(*one->cell) != one;
    is_fallback ? activations.close(*one)
                : entities_.moves.host_lost(*one->shard, *one->cell, why, host);
  }
  invariant(worker.activations == 0, "no activation outlives its worker");
  by_turn_.on_worker_gone(session);
  suspects_.on_worker_gone(worker);
  entities_.calls.fail_assigned(worker.key(), std::nullopt, why);
  workers_.remove(worker);
}

}  // namespace shardbus::runtime

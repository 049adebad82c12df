#include "runtime/backends/stopping_workers.hpp"

#include <algorithm>

#include "runtime/entity/inspection.hpp"

namespace shardbus::runtime {

void StoppingWorkers::on_stop(Worker& worker, const wire::WorkerStop& stop, bool drained) {
  if (stop.unbounded) worker.has_deadline = false;
  if (std::exchange(worker.stops, true)) return;
  // A worker without slots has been sent its messages already.
  if (drained || !worker.pools.front()->slots.bounded()) return workers_.retire(worker);
  Stop& own = stops_[worker.session] = {kNever, context_.recent(), context_.config.handoff_timeout};
  own.began = own.queued_until;
  if (!stop.unbounded) {
    const Duration time = stop.time ? *stop.time : context_.config.handoff_timeout;
    own.finish_by = context_.now + time - DrainDeadlines::reserve_of(time);
    own.deactivates_idle_at = context_.now + time / 4;
    own.patience = std::min(own.patience, time / 4);
  }
  if (!review(worker, own)) stops_.erase(worker.session);
}

// The backlog of an in-memory type is tried anyway, because it cannot wait for another worker.
bool StoppingWorkers::has_time_for(const Worker& worker, Letter& letter) const {
  const Stop& stop = stops_.at(worker.session);
  return letter.traits.chained ||
         (letter.kind->durable == nullptr && letter.queued <= stop.began) ||
         context_.now + letter.method().elapsed.mean() < stop.finish_by;
}

// Their hooks may need more time than a long backlog would leave them.
void StoppingWorkers::deactivate_idle(const Worker& worker) {
  for (const std::uint64_t number : workers_.activations().in(worker)) {
    const WorkerActivation& one = *workers_.activations().find(number);
    if (one.cell->phase() != core::Phase::active || one.shard->draining()) continue;
    Work& work = entities_.table.work(*one.shard, *one.cell);
    if (work.mailbox.empty() && work.turns.empty())
      work.state.request_stop(EntityState::Stop::when_idle, StopReason::moved);
    entities_.table.schedule(work);
  }
}

void StoppingWorkers::tick() {
  constexpr Duration kReviewEvery = milliseconds(10), kPerWork = std::chrono::microseconds(2);
  if (context_.now < next_deadline()) return;
  const auto scanned = static_cast<std::int64_t>(entities_.table.works().size() * stops_.size());
  next_review_ = context_.now + kReviewEvery + kPerWork * scanned;
  for (auto one = stops_.begin(); one != stops_.end();) {
    Worker* const worker = workers_.find(one->first);
    one = worker != nullptr && review(*worker, one->second) ? std::next(one) : stops_.erase(one);
  }
}

StoppingWorkers::Backlog StoppingWorkers::survey(const Worker& worker, const Stop& stop) {
  std::map<std::uint32_t, bool> moves;  // by the types that have no other host on this node
  for (const auto& [index, offer] : worker.offers) {
    const TypeInfo& type = catalog_.at(index);
    const auto stays = [](const Worker* one) { return !one->stops; };
    if (!type.local && std::ranges::none_of(workers_.hosts_of(type), stays))
      moves[index] = !stop.hosts_again && catalog_.hosted_elsewhere(type.name);
  }
  Backlog backlog;
  if (moves.empty()) return backlog;
  const auto is_its_shard = [&moves](const EntityShard* shard) {
    return moves.contains(shard->kind.info->index);
  };
  const bool is_last = std::ranges::any_of(moves, [](const auto& type) { return !type.second; });
  if (workers_.node_leaves() && std::ranges::any_of(entities_.table.shards(), is_its_shard)) {
    backlog.upstream = last_nodes_;
    backlog.moving = !is_last;
  }
  const bool is_called = is_last && context_.now - worker.called_by_entity < stop.patience;
  for (const std::unique_ptr<Work>& work : entities_.table.works()) {
    if (work->cell == nullptr) continue;
    const auto type = moves.find(work->shard->kind.info->index);
    const bool lacks_release = work->lacks_host() && work->shard->pause != Pause::no_host;
    if (lacks_release) continue;
    if (type == moves.end()) {
      if (!is_called || backlog.upstream || work->lacks_host()) continue;
      const Awaited awaited = awaited_in(*work, context_.now, stop.queued_until);
      backlog.upstream = awaited.queued || awaited.running;
    } else if (type->second) {
      backlog.moving = backlog.moving || awaited_in(*work, context_.now, stop.queued_until).queued;
    } else {
      survey(worker, stop, *work, backlog);
    }
  }
  return backlog;
}

void StoppingWorkers::survey(const Worker& worker, const Stop& stop, Work& work,
                             Backlog& backlog) const {
  const Awaited awaited = awaited_in(work, context_.now, stop.queued_until);
  if (!work.turns.empty()) {
    const Turn& turn = *work.turns.front();
    const Duration usual =
        turn.letters.empty() ? Duration{} : turn.letters.front()->method().elapsed.mean();
    if (context_.now - turn.since > stop.patience + 2 * usual) {
      backlog.blocked |= awaited.queued;
      return;
    }
  } else if (!work.mailbox.empty() && !has_time_for(worker, *work.mailbox.front())) {
    backlog.too_slow |= awaited.queued;
    return;
  }
  backlog.queued |= awaited.queued;
  backlog.running |= awaited.running;
  backlog.later_tells = backlog.later_tells || has_tells(work);
}

bool StoppingWorkers::review(Worker& worker, Stop& stop) {
  constexpr int kRoundsMax = 8;  // handlers and producers may tell without end
  const Time now = context_.now;
  const bool was_finishing = std::exchange(worker.finishing, false);
  worker.awaited = false;
  if (!worker.stops) {  // it has offered its types again
    for (const auto& [key, shard] : worker.shards) entities_.reschedule(*shard);
    return false;
  }
  stop.finish_by = std::min(stop.finish_by, entities_.deadlines.patient_until());
  const Backlog backlog = survey(worker, stop);
  bool busy = backlog.queued || backlog.upstream || (backlog.running && !worker.leaving);
  if (!busy && was_finishing && backlog.later_tells && stop.rounds++ < kRoundsMax) {
    stop.queued_until = context_.recent();
    busy = true;
  }
  const bool has_time = now < stop.finish_by;
  if (busy && has_time) {
    worker.finishing = worker.awaited = true;
    if (now >= stop.deactivates_idle_at) {
      stop.deactivates_idle_at = kNever;
      deactivate_idle(worker);
    }
    if (!worker.leaving) return true;
    stop.hosts_again = true;
    for (const auto& [index, offer] : worker.offers)
      workers_.host(worker, catalog_.at(index), offer);
    catalog_.announce();
    return true;
  }
  const bool may_move = !worker.leaving || worker.activations > 0 ||
                        now < worker.retired + context_.config.handoff_timeout;
  worker.awaited = has_time && (backlog.blocked || (backlog.moving && may_move));
  worker.out_of_time = !has_time || backlog.too_slow;
  if (!worker.leaving) workers_.retire(worker);
  return worker.awaited;
}

}  // namespace shardbus::runtime

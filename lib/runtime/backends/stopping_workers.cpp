#include "runtime/backends/stopping_workers.hpp"

#include <algorithm>

#include "runtime/entity/inspection.hpp"

namespace shardbus::runtime {

void StoppingWorkers::on_stop(Worker& worker, const wire::WorkerStop& stop, bool drained) {
  if (stop.unbounded) worker.has_deadline = false;
  if (std::exchange(worker.stops, true)) return;
  worker.out_of_time = kNever;
  worker.departed.clear();
  const Duration declared = context_.config.test == nullptr && stop.time ? *stop.time : Duration{};
  worker.winds_down_until = context_.now + declared / 2;
  worker.replies_until = context_.now + declared - DrainDeadlines::reserve_of(declared);
  entities_.calls.kept_ports().begin_count(worker.key(),
                                           {worker.winds_down_until, worker.replies_until});
  for (EntityShard* const shard : entities_.table.shards()) {
    // It has taken over whatever its predecessors reported.
    if (worker.offers.contains(shard->kind.info->index)) shard->reported = {};
  }
  // A worker without slots has been sent its messages already.
  if (drained || !worker.pools.front()->slots.bounded()) return workers_.retire(worker);
  stops_.erase(worker.session);
  const Stop fresh{{context_, catalog_, entities_}, context_.recent()};
  Stop& own = stops_.emplace(worker.session, fresh).first->second;
  if (!stop.unbounded) {
    const Duration timeout = context_.config.handoff_timeout;
    const Duration time = stop.time ? *stop.time : timeout;
    own.finish_by = context_.now + time - DrainDeadlines::reserve_of(time);
    own.count_time = DrainDeadlines::reserve_of(time) / 2;
    own.deactivates_idle_at = context_.now + std::min(timeout, time / 4);
  }
  if (!review(worker, own)) stops_.erase(worker.session);
}

bool StoppingWorkers::admits(const Worker& worker, Work& work, Letter& letter) {
  return stops_.at(worker.session).wind_down.admits(work, letter) && takes(worker, work, letter);
}

bool StoppingWorkers::takes(const Worker& worker, const Work& work, Letter& letter) const {
  const Stop& stop = stops_.at(worker.session);
  if (stop.wind_down.leaves_behind(work, letter)) return false;
  if (letter.queued > stop.new_calls_until && worker.last_of.contains(letter.kind->info->index) &&
      work.mailbox.find(is_from_handler) == nullptr)
    return false;
  // The backlog of an in-memory type is tried anyway, because it cannot wait for another worker.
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
  constexpr Duration kReviewEvery = milliseconds(4), kPerWork = std::chrono::microseconds(2);
  if (context_.now < next_deadline()) return;
  const auto scanned = static_cast<std::int64_t>(entities_.table.works().size() * stops_.size());
  next_review_ = context_.now + kReviewEvery + kPerWork * scanned;
  for (auto one = stops_.begin(); one != stops_.end();) {
    Worker* const worker = workers_.find(one->first);
    one = worker != nullptr && review(*worker, one->second) ? std::next(one) : stops_.erase(one);
  }
}

bool StoppingWorkers::has_work_for_hooks() const {
  return std::ranges::any_of(stops_, [this](const auto& one) {
    const Worker* const worker = workers_.find(one.first);
    if (worker == nullptr || worker->last_of.empty()) return false;
    return worker->activations > 0 ||
           (worker->out_of_time == kNever && backlog_of(*worker, one.second).entity_tells);
  });
}

// Gossip may be late, and lists workers that are finishing, so a member has to confirm its host.
void StoppingWorkers::find_last_types(Worker& worker, Stop& stop) {
  WorkProbe question;
  worker.last_of.clear();
  for (const auto& [index, offer] : worker.offers) {
    const TypeInfo& type = catalog_.at(index);
    question.types.push_back(type.name);
    if (workers_.has_staying_host(type)) continue;
    std::optional<bool> stays = catalog_.hosted_elsewhere(type.name);
    if (*stays && (stop.hosts_again || probes_.reaches_all()))
      stays = stop.detector->has_staying_host(type.name);
    if (stays.value_or(context_.now >= stop.finish_by)) continue;
    worker.last_of.insert(index);
    if (!stays) continue;
    question.in_wave = true;
    if (stop.hurries) continue;
    question.upstream.push_back(type.name);
    // A later tell to a durable type waits for the next worker.
    question.awaits_callers |=
        stop.finish_by != kNever && !context_.durable_types.contains(type.name);
  }
  stop.detector->ask(std::move(question));
}

StoppingWorkers::Backlog StoppingWorkers::backlog_of(const Worker& worker, const Stop& stop) const {
  Backlog backlog;
  for (const std::unique_ptr<Work>& work : entities_.table.works()) {
    if (work->cell == nullptr || work->mailbox.empty()) continue;
    const EntityKind& kind = work->shard->kind;
    const bool lacks_release = work->lacks_host() && work->shard->pause != Pause::no_host;
    if (lacks_release || !worker.offers.contains(kind.info->index) ||
        workers_.has_staying_host(*kind.info))
      continue;
    backlog.accepted = backlog.accepted || awaited_in(*work, context_.now, stop.began).queued;
    if (!worker.last_of.contains(kind.info->index)) continue;
    backlog.any = backlog.any || awaited_in(*work, context_.now).queued;
    const bool outlives_it = kind.durable != nullptr && !workers_.node_leaves();
    for (const Letter& letter : work->mailbox) {
      if (!is_from_handler(letter)) continue;
      backlog.entity_asks |= letter.kept.asker() != kNoNode;
      backlog.entity_tells |= letter.kept.asker() == kNoNode && !outlives_it;
    }
  }
  return backlog;
}

bool StoppingWorkers::must_serve(const Worker& worker, Stop& stop) {
  constexpr int kHookRoundsMax = 8;  // hooks may call each other without end
  core::TerminationDetector& detector = *stop.detector;
  // With the last nodes, no successor can come, and the node waits for every message.
  const bool hooks_began = stop.closing || stop.hook_rounds > 0;
  if (last_nodes_ || (detector.follows_only_callers() && !hooks_began)) {
    if (std::exchange(stop.new_calls_until, kNever) != kNever) {
      for (const auto& [key, shard] : worker.shards) entities_.reschedule(*shard);
    }
    stop.closing = false;
    return true;
  }
  if (detector.follows_chains() || detector.settled())
    stop.new_calls_until = std::min(stop.new_calls_until, context_.recent());
  if (!stop.closing) {
    if (!detector.settled()) return true;
    stop.closing = true;
    stop.calls_before_hooks = worker.calls;
    if (worker.activations > 0) detector.restart();
    return false;
  }
  if (worker.activations > 0) return false;
  const Backlog backlog = backlog_of(worker, stop);
  const bool hooks_called = worker.calls != stop.calls_before_hooks;
  stop.hurries = !hooks_called && (stop.hurries || (backlog.any && !backlog.entity_tells));
  if (!backlog.entity_tells && !(backlog.entity_asks && (hooks_called || detector.hooks_due())))
    return false;
  if (++stop.hook_rounds == kHookRoundsMax) {
    stop.finish_by = context_.now;
    return false;
  }
  stop.closing = false;
  detector.restart();
  return true;
}

void StoppingWorkers::serve(Worker& worker, Stop& stop) {
  if (context_.now >= stop.deactivates_idle_at) {
    stop.deactivates_idle_at = kNever;
    deactivate_idle(worker);
  }
  if (!worker.leaving) return;
  stop.hosts_again = true;
  for (const auto& [index, offer] : worker.offers) workers_.host(worker, catalog_.at(index), offer);
  catalog_.announce();
}

// The last handlers and hooks of other hosts may still send some. A leaving node counts them
// itself.
bool StoppingWorkers::must_count(Worker& worker, Stop& stop) {
  const auto is_durable = [this](std::uint32_t type) {
    return context_.durable_types.contains(catalog_.at(type).name);
  };
  if (workers_.node_leaves() || std::ranges::all_of(worker.last_of, is_durable)) return false;
  if (worker.out_of_time == kNever) {
    worker.out_of_time = context_.now;
    stop.detector->restart();
  }
  return !stop.detector->finished() &&
         context_.now < std::min(worker.out_of_time, stop.finish_by) + stop.count_time;
}

bool StoppingWorkers::review(Worker& worker, Stop& stop) {
  const Time now = context_.now;
  const Duration timeout = context_.config.handoff_timeout;
  if (!worker.stops) {  // it has offered its types again
    worker.finishing = worker.awaited = false;
    worker.last_of.clear();
    stop.wind_down.stop_holding();
    for (const auto& [key, shard] : worker.shards) entities_.reschedule(*shard);
    return false;
  }
  stop.finish_by = std::min(stop.finish_by, entities_.deadlines.patient_until());
  const Time winds_down_until = worker.leaving ? now : worker.winds_down_until;
  if (!stop.wind_down.step(std::min(winds_down_until, stop.finish_by), &worker,
                           !workers_.node_leaves())) {
    worker.finishing = worker.awaited = true;
    return true;
  }
  // Without a deadline, an endless chain of tells would keep it for ever.
  const bool may_be_endless = stop.finish_by == kNever && stop.detector->follows_chains();
  stop.chains_end = may_be_endless ? std::min(stop.chains_end, now + timeout) : kNever;
  const std::set<std::uint32_t> was_last_of = worker.last_of;
  find_last_types(worker, stop);
  probes_.poll(stop.detector);
  const bool is_last = !worker.last_of.empty();
  const bool has_time = now < std::min(stop.finish_by, stop.chains_end);
  worker.finishing = worker.awaited = is_last && has_time && must_serve(worker, stop);
  if (worker.finishing) {
    serve(worker, stop);
    return true;
  }
  // The host that its backlog is moving to may yet stop.
  const bool may_move = !worker.leaving || worker.activations > 0 || now < worker.retired + timeout;
  const Backlog backlog = backlog_of(worker, stop);
  worker.cut_backlog = is_last || !has_time || backlog.accepted;
  if (has_time) {
    worker.awaited = is_last ? !stop.detector->finished()
                             : worker.activations > 0 || (may_move && backlog.accepted);
  } else {
    worker.awaited = must_count(worker, stop);
  }
  // No shard moves while this node still announces its type.
  const auto blocks_move = [&](std::uint32_t index) {
    const TypeInfo& type = catalog_.at(index);
    return worker.activations == 0 && !worker.last_of.contains(index) && type.attached &&
           workers_.hosts_of(type).empty();
  };
  if (!worker.leaving || worker.last_of != was_last_of || !worker.awaited ||
      std::ranges::any_of(worker.types, blocks_move))
    workers_.retire(worker);
  return worker.awaited;
}

}  // namespace shardbus::runtime

#include "runtime/backends/worker_router.hpp"

namespace shardbus::runtime {

namespace {

// Returns whether they differ from those that the message was picked with.
bool apply_flags_of(Worker& worker, Work& work, Letter& letter) {
  const EntityKind& kind = work.shard->kind;
  LetterTraits own = traits_of(kind, worker.behaviours[kind.info->name].methods, letter.message());
  const LetterTraits& old = letter.traits;
  if (own.access == old.access && own.coalesce == old.coalesce && own.batch == old.batch)
    return false;
  own.traced = old.traced;
  letter.traits = own;
  EntityTable::note(work, letter);
  return true;
}

}  // namespace

Worker* WorkerRouter::route(Work& work, Letter* letter) {
  Worker* const host = find_host(work, letter);
  if (!work.shard->kind.mixed_flags || host == nullptr || letter == nullptr ||
      !apply_flags_of(*host, work, *letter))
    return host;
  entities_.table.schedule(work);
  return nullptr;
}

Worker* WorkerRouter::find_host(Work& work, Letter* letter) {
  const TypeInfo& type = *work.shard->kind.info;
  Worker& home = *workers_.assigned(*work.shard);
  WorkerActivation* const current = workers_.activations().of(*work.cell);
  if (!home.lifecycle ||
      (letter != nullptr && letter->traits.kind == LetterTraits::Kind::passivate))
    return current == nullptr ? &home : current->worker;
  if (work.cell->phase() != core::Phase::inactive && current->worker == &home) [[likely]] {
    if (letter == nullptr || letter->message().method.starts_with('$')) return &home;
    const std::string_view method = letter->message().method;
    const Profile& profile = home.profiles[type.index];
    const release::Gaps* const gaps = type.releases->gaps_of(profile.release);
    if (profile.has_method(method_hash(method)) &&
        !ReleaseNeeds::is_unsubscribed(work, *letter, profile.release) &&
        (gaps == nullptr || !gaps->lack_in(method, letter->message().payload))) [[likely]]
      return &home;
  }
  return find_other_host(work, letter, current, home);
}

Worker* WorkerRouter::find_other_host(Work& work, Letter* letter, WorkerActivation* current,
                                      Worker& home) {
  EntityShard& shard = *work.shard;
  const std::uint32_t type = shard.kind.info->index;
  const bool active = work.cell->phase() != core::Phase::inactive;
  const Need data = ReleaseNeeds::of_data(work);
  const Need need = letter == nullptr ? data : ReleaseNeeds::with_message(data, work, *letter);
  Worker* chosen = choose(work, current, home, need);
  if (chosen == nullptr && letter != nullptr && letter->traits.chained)
    chosen = leaving_with(shard, need);
  if (chosen == nullptr) {
    chosen = choose(work, current, home, data);  // it refuses the call
    const Profile& host = (chosen == nullptr ? home : *chosen).profiles[type];
    std::optional<Missing> missing;
    if (chosen != nullptr && need.method != 0)
      missing = needs_.missing_for(work, *letter, need, host);
    // The workers of a leaving node are not announced until they reach their next one.
    if (chosen == nullptr && !active)
      missing = ReleaseNeeds::missing_data(work, data, host, entities_.watchdog.peer_leaves());
    if (missing) {
      waits_.wait(work, letter, *missing, host.release);
      return nullptr;
    }
  }
  if (!active || chosen == current->worker) return chosen;
  if (is_tied(work, letter, *current) && current->worker->profiles[type].meets(need))
    return current->worker;
  // Otherwise the end of its turns brings it here again, and they may yet keep a reply port.
  if (work.turns.empty()) entities_.activations.request_stop(shard, *work.cell, StopReason::moved);
  return nullptr;
}

// Whether an active entity should take the call where it is, although it belongs elsewhere. Its
// handlers or the callers of its deferred replies may be waiting for that call.
bool WorkerRouter::is_tied(const Work& work, const Letter* letter, WorkerActivation& current) {
  if (work.shard->draining()) return true;  // it stops anyway
  if (letter != nullptr && letter->progress.admitted &&
      (letter->is_save_request() || work.hints.answers_ports))
    return true;
  const bool overlaps = work.shard->kind.overlaps && !work.turns.empty() && letter != nullptr &&
                        work.overlaps(letter->traits.access);
  if (!current.worker->leaving) return overlaps || current.owes_replies();
  const auto awaited = [](const Letter& one) { return one.traits.chained; };
  return overlaps && (work.turns.front()->since <= current.worker->retired ||
                      work.mailbox.find(awaited) != nullptr);
}

// The handler that waits for the call may be what keeps that worker from stopping.
Worker* WorkerRouter::leaving_with(const EntityShard& shard, const Need& need) {
  const std::uint32_t type = shard.kind.info->index;
  for (auto& [session, worker] : workers_.all()) {
    if (worker.leaving && worker.invokes > 0 && worker.types.contains(type) &&
        worker.profiles[type].declares(need))
      return &worker;
  }
  return nullptr;
}

// An entity that went elsewhere for one method stays there, or it would move with every other call.
Worker* WorkerRouter::choose(const Work& work, WorkerActivation* current, Worker& home,
                             const Need& need) {
  const std::uint32_t type = work.shard->kind.info->index;
  if (current != nullptr && work.state.dormant() && !work.state.saved()) {  // its save has failed
    current->stay(home.session, context_.now);
    return current->worker;
  }
  const bool stays = current != nullptr && !current->worker->leaving;
  const bool able = stays && current->worker->profiles[type].meets(need);
  if (able && current->home == home.session) return current->worker;
  if (stays && !able && context_.now < current->stuck_until) return nullptr;
  // A worker that has declared what is needed is a safer choice than one that has not.
  const Profile& usual = home.profiles[type];
  if (usual.declares(need) || (usual.meets(need) && need.version <= std::max(usual.version, 1U)))
    return &home;
  if (able) return current->worker;
  Worker* const other = any_with(*work.shard, need);
  return other == nullptr && usual.meets(need) ? &home : other;
}

Worker* WorkerRouter::any_with(const EntityShard& shard, const Need& need) {
  const std::uint32_t type = shard.kind.info->index;
  std::vector<Worker*> able = workers_.hosts_of(*shard.kind.info);
  std::erase_if(able, [&](Worker* one) {
    const Profile& profile = one->profiles[type];
    return !one->lifecycle || !profile.meets(need) ||
           !shard.kind.info->releases->may_serve(profile.release);
  });
  const auto unsure = [&](Worker* one) { return !one->profiles[type].declares(need); };
  if (!std::ranges::all_of(able, unsure)) std::erase_if(able, unsure);
  return able.empty() ? nullptr : able[shard.id.value % able.size()];
}

}  // namespace shardbus::runtime

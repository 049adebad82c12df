#include "runtime/backends/worker_router.hpp"

namespace shardbus::runtime {

namespace {

// How long a method that nobody has declared may still turn up, from a worker that has just
// attached to another node.
constexpr Duration kGossipWait = milliseconds(500);
// An outbox tries again sooner than this.
constexpr Duration kUnmetLasts = std::chrono::seconds(2);

}  // namespace

Worker* WorkerRouter::route(Work& work, const Letter* letter) {
  EntityShard& shard = *work.shard;
  Worker& home = *workers_.assigned(shard);
  WorkerActivation* const current = workers_.activations().of(*work.cell);
  if (!home.lifecycle ||
      (letter != nullptr && letter->traits.kind == LetterTraits::Kind::passivate))
    return current == nullptr ? &home : current->worker;
  const std::string_view method = letter == nullptr ? std::string_view() : letter->message().method;
  Need need{0, letter == nullptr || method.starts_with('$') ? 0 : method_hash(method)};
  const bool active = work.cell->phase() != core::Phase::inactive;
  if (active && current->worker == &home && home.profiles[shard.kind.info->index].meets(need))
      [[likely]]
    return &home;

  if (shard.kind.durable != nullptr) need.version = shard.kind.durable->stored_version(work);
  Worker* chosen = choose(work, current, home, need);
  if (chosen == nullptr && letter != nullptr && letter->traits.chained)
    chosen = leaving_with(shard, need);
  if (chosen == nullptr) {
    chosen = choose(work, current, home, {need.version});  // it refuses the call
    const bool awaited =
        letter != nullptr && need.method != 0 && awaits_method(work, *letter, need);
    if (chosen != nullptr && awaited) {
      wait(work, need, Work::Hints::Waits::for_method, "the method " + std::string(method));
      return nullptr;
    }
    if (chosen == nullptr && !active) {
      wait(work, {need.version}, Work::Hints::Waits::for_version,
           "version " + std::to_string(need.version) + ", which the stored data has");
      return nullptr;
    }
  }
  if (!active || chosen == current->worker) return chosen;
  if (is_tied(work, letter, *current) &&
      current->worker->profiles[shard.kind.info->index].meets(need))
    return current->worker;
  // Otherwise the end of its turns brings it here again, and they may yet keep a reply port.
  if (work.turns.empty()) entities_.activations.request_stop(shard, *work.cell, StopReason::moved);
  return nullptr;
}

// Whether an active entity should take the call where it is, although it belongs elsewhere. Its
// handlers or the callers of its deferred replies may be waiting for that call.
bool WorkerRouter::is_tied(const Work& work, const Letter* letter, WorkerActivation& current) {
  if (work.shard->draining()) return true;  // it stops anyway
  const bool overlaps = work.shard->kind.overlaps && !work.turns.empty() && letter != nullptr &&
                        work.overlaps(letter->traits.access);
  if (!current.worker->leaving) return overlaps || current.owes_replies();
  const auto awaited = [](const Letter& one) { return one.traits.chained; };
  return overlaps && (work.turns.front()->since <= current.worker->retired ||
                      work.mailbox.find(awaited) != nullptr);
}

// The handler that waits for the call may be what keeps that worker from stopping.
Worker* WorkerRouter::leaving_with(const EntityShard& shard, Need need) {
  const std::uint32_t type = shard.kind.info->index;
  for (auto& [session, worker] : workers_.all()) {
    if (worker.leaving && worker.invokes > 0 && worker.types.contains(type) &&
        worker.profiles[type].declares(need))
      return &worker;
  }
  return nullptr;
}

// An entity that went elsewhere for one method stays there, or it would move with every other call.
Worker* WorkerRouter::choose(const Work& work, WorkerActivation* current, Worker& home, Need need) {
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

Worker* WorkerRouter::any_with(const EntityShard& shard, Need need) {
  const std::uint32_t type = shard.kind.info->index;
  std::vector<Worker*> able = workers_.hosts_of(*shard.kind.info);
  std::erase_if(able,
                [&](Worker* one) { return !one->lifecycle || !one->profiles[type].meets(need); });
  const auto unsure = [&](Worker* one) { return !one->profiles[type].declares(need); };
  if (!std::ranges::all_of(able, unsure)) std::erase_if(able, unsure);
  return able.empty() ? nullptr : able[shard.id.value % able.size()];
}

bool WorkerRouter::awaits_method(const Work& work, const Letter& letter, Need need) {
  TypeInfo& type = catalog_.at(work.shard->kind.info->index);
  if (type.releases.expects(context_.now, need)) return true;
  const Duration missed = type.releases.missed_for(context_.now, need.method);
  if (letter.traits.outbox && !wire::parse_headers(letter.message().headers).undeclared)
    return missed < placement::ReleaseBook::kGrace;
  const HostedType* const others = catalog_.known(type.name);
  return missed < kGossipWait && others != nullptr && !others->hosts_elsewhere.empty() &&
         letter.kept.deadline() > context_.now + kGossipWait;
}

// Stored messages wait in their outbox. A caller hears the reason before its own timeout.
void WorkerRouter::wait(Work& work, Need need, Work::Hints::Waits what,
                        const std::string& lacking) {
  constexpr Duration kLastMoment = milliseconds(100);
  const TypeInfo& type = *work.shard->kind.info;
  work.involved = true;
  work.hints.waits = what;
  unmet_[type.index][work.shard->id] = {need, context_.now + kUnmetLasts};
  const auto is_message = [](const Letter& letter) { return letter.progress.tick == 0; };
  if (need.method != 0 && !is_message(*work.mailbox.front()) &&
      work.mailbox.find(is_message) != nullptr) {
    work.mailbox.push(work.mailbox.pop());  // a timer's tick has no place in any sender's order
    return entities_.table.schedule(work);
  }
  if (context_.now < work.hints.reviewed + kLastMoment / 4) return;
  work.hints.reviewed = context_.now;
  // An older worker that has started since the last newer one stopped is a rollback, not a restart.
  // During a deployment it may only have changed nodes sooner than the newer one.
  const Time outlasts =
      type.releases.is_deploying(context_.now)
          ? context_.now
          : workers_.assigned(*work.shard)->attached + placement::ReleaseBook::kGrace;
  // The workers of a leaving node are not announced until they reach their next one.
  const bool expected = need.method != 0 || entities_.watchdog.peer_leaves() ||
                        type.releases.expects(std::max(context_.now, outlasts), need);
  bool first = true;  // what follows a missing method can run once that has ended
  Letters late = work.mailbox.take_if([&](const Letter& letter) {
    const Time deadline = letter.kept.deadline();
    const bool due =
        letter.kept.asker() != kNoNode &&
        context_.now >= deadline - std::max((deadline - letter.queued) / 10, kLastMoment);
    return (std::exchange(first, need.method == 0) && letter.traits.outbox) || due;
  });
  if (late.empty()) return;
  const std::string text =
      "no worker of " + type.name + " has " + lacking + "; run the newer program";
  if (!expected) {
    context_.count(Count::recovery_failures);
    context_.listener->log(LogLevel::error, "entity.recovery_failed",
                           describe(*work.shard, *work.cell) + " error=" + text);
  }
  while (!late.empty())
    entities_.turns.refuse(late.pop(), expected ? Errc::expired : Errc::recovery_failed, text);
  work.hints.reviewed = {};
  entities_.table.schedule(work);
}

void WorkerRouter::tick() {
  bool changed = false;
  for (auto& [index, shards] : unmet_) {
    TypeInfo& type = catalog_.at(index);
    std::erase_if(shards, [&](const auto& one) {
      const EntityShard& shard = *entities_.table.kind(type).shards[one.first.value];
      return one.second.until <= context_.now || workers_.assigned(shard) == nullptr;
    });
    const HostedType* const others = catalog_.known(type.name);
    std::vector<UnmetNeed> report;
    for (const auto& [shard, unmet] : shards) {
      if (others == nullptr || report.size() == Workforce::kUnmetMax) break;
      if (others->workers.declares(unmet.need)) report.push_back({shard, unmet.need});
    }
    changed |= std::exchange(type.workers.unmet, report) != report;
  }
  std::erase_if(unmet_, [](const auto& one) { return one.second.empty(); });
  if (changed) catalog_.announce();
}

}  // namespace shardbus::runtime

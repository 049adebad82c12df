#include "runtime/backends/worker_directory.hpp"
#include "runtime/entity/inspection.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::size_t kMovesAtOnce = 4096;

// Each round of the balancer adds moves regardless, so busy entities cannot stall a stop.
bool may_move_more(const Worker& worker) {
  return !worker.unmoved.empty() && worker.activations < worker.unmoved.size() + kMovesAtOnce;
}

}  // namespace

std::string WorkerDirectory::objection(const HostedType& offered,
                                       const std::map<std::string, Behaviour>* behaviours) {
  const bool described = behaviours != nullptr && behaviours->contains(offered.name);
  const Behaviour behaviour = described ? behaviours->at(offered.name) : Behaviour{};
  const Result<HostedType> settings = catalog_.with_storage(offered, behaviour);
  if (!settings) return settings.error().text();
  if (std::string text = catalog_.mismatch(*settings); !text.empty()) return text;
  if (behaviours != nullptr) {
    const Status valid = check_behaviour(behaviour);
    if (!valid) return "type " + offered.name + ": " + valid.text();
    const Status release = catalog_.check_release(offered.name, behaviour);
    if (!release) context_.listener->log(LogLevel::error, "worker.config_mismatch", release.text());
    return release.text();
  }
  const TypeInfo* const type = catalog_.find(offered.name);
  if (type != nullptr && (type->splitting || !type->map().cuts.empty())) {
    return "shards of " + type->name +
           " are split, which needs the lifecycle feature; upgrade the worker, or merge them";
  }
  if (type == nullptr || !type->attached || entities_.table.kind(*type).behaviour == Behaviour{}) {
    return {};
  }
  return "the other workers of type " + offered.name +
         " use lifecycle options that this one lacks; upgrade it";
}

Worker& WorkerDirectory::add(const FrontSession& session, wire::Hello& hello) {
  Worker& worker = workers_[session.number];
  worker.session = session.number;
  worker.label = session.label;
  worker.lifecycle = session.lifecycle;
  worker.transfer = session.transfer;
  worker.takes_drops = session.drop;
  worker.takes_losses = worker.has_deadline = session.workers;
  worker.process = std::move(hello.process);
  if (!session.slots || worker.process.slots.empty()) {
    worker.process.slots = {0};
    worker.process.pools.clear();
  }
  for (const std::uint32_t size : worker.process.slots)
    worker.pools.push_back(std::make_unique<Host>(size));
  worker.attached = context_.now;
  if (worker.lifecycle) worker.behaviours = std::move(hello.behaviours);
  resize_backlog();
  return worker;
}

// The backlog includes what workers with the feature have in progress, so they get a double share.
void WorkerDirectory::resize_backlog() {
  std::size_t shares = 0;
  bool tracked = false;
  for (const auto& [session, worker] : workers_) {
    shares += worker.lifecycle ? 2 : 1;
    tracked |= worker.lifecycle;
  }
  Backlog& backlog = entities_.table.remote_backlog();
  backlog.message_limit = context_.config.buffered_messages * std::max<std::size_t>(shares, 1);
  backlog.byte_limit = context_.config.buffered_bytes * (tracked ? 2 : 1);
}

void WorkerDirectory::host(Worker& worker, TypeInfo& type, const HostedType& offered) {
  if (std::exchange(worker.leaving, false)) withdraw_types(worker, true);
  worker.offers[type.index] = offered;
  if (!worker.types.insert(type.index).second) return;
  hosts_[type.index].push_back(&worker);
  const Behaviour& declared = worker.behaviours[type.name];
  const release::DescriptionPtr description = catalog_.describe(type.name, declared).value();
  if (description != nullptr) catalog_.warn_of_conflict(type, *description);
  worker.descriptions[type.index] = description;
  worker.profiles[type.index] =
      Profile::of(declared.version, declared.handlers, description ? description->digest : 0);
  for (const std::string& method : declared.handlers.value_or(std::vector<std::string>{}))
    entities_.table.kind(type).methods.declare(method);
  catalog_.attach(type, *catalog_.with_storage(offered, declared));
  configure(type);
  count_workers(type.index);
  entities_.table.unpause(Pause::no_host);
}

// The newest worker sets the behaviour. The others add the options of the methods that it lacks.
// Where they differ in those of a method, WorkerRouter applies the chosen worker's.
void WorkerDirectory::configure(const TypeInfo& type) {
  const std::vector<Worker*>& hosts = hosts_[type.index];
  if (hosts.empty() || type.local) return;
  Behaviour merged = hosts.back()->behaviours[type.name];
  const Profile& newest = hosts.back()->profiles[type.index];
  const auto add_missing = [&newest](auto& into, const auto& from, auto name) {
    for (const auto& one : from) {
      if (!newest.has_method(method_hash(one.*name)) &&
          std::ranges::count(into, one.*name, name) == 0)
        into.push_back(one);
    }
  };
  EntityKind& kind = entities_.table.kind(type);
  kind.mixed_flags = false;
  for (Worker* const host : hosts) {
    const Behaviour& other = host->behaviours[type.name];
    kind.mixed_flags |= other.methods != hosts.back()->behaviours[type.name].methods;
    add_missing(merged.methods, other.methods, &MethodOptions::name);
    add_missing(merged.lifecycle.redelivery, other.lifecycle.redelivery, &Redelivery::method);
    merged.view |= other.view;
    merged.activation_hook |= other.activation_hook;
    merged.deactivation_hook |= other.deactivation_hook;
    std::string& hook = merged.lifecycle.on_dead_letter;
    if (hook.empty()) hook = other.lifecycle.on_dead_letter;
  }
  merged.version = 0;
  merged.handlers.reset();
  merged.description.clear();
  kind.worker_activation_hook = std::exchange(merged.activation_hook, false);
  kind.worker_hooks = std::exchange(merged.deactivation_hook, false);
  entities_.activations.configure(kind, std::move(merged));
  for (Worker* const host : hosts) {
    for (const MethodOptions& method : host->behaviours[type.name].methods) {
      kind.overlaps |= method.access != MethodAccess::exclusive;
      kind.reentrant |= method.access == MethodAccess::reentrant;
    }
  }
}

void WorkerDirectory::count_workers(std::uint32_t type) {
  if (catalog_.at(type).local) return;
  Workforce& workforce = catalog_.at(type).workers;
  workforce.count = static_cast<std::uint32_t>(hosts_[type].size());
  workforce.profiles.clear();
  std::vector<release::DescriptionPtr> descriptions;
  for (Worker* const host : hosts_[type]) workforce.add(host->profiles[type]);
  for (const auto& [session, worker] : workers_) {
    const auto own = worker.descriptions.find(type);
    if (own != worker.descriptions.end() && own->second != nullptr)
      descriptions.push_back(own->second);
  }
  catalog_.note_hosts(catalog_.at(type), std::move(descriptions));
}

// A worker of release 0.2.0 declares no version, but names it in every change.
void WorkerDirectory::learn_version(Worker& worker, std::uint32_t type, std::uint32_t version) {
  std::uint32_t& known = worker.profiles[type].version;
  if (known != 0 || version == 0) return;
  known = version;
  count_workers(type);
  catalog_.announce();
}

// A type with no other host stays announced until the worker has `finished`. Otherwise its shards
// would be dropped under the handlers that are still running. For a leaving node it is the reverse:
// the coordinator waits only for types that were withdrawn.
void WorkerDirectory::withdraw_types(Worker& worker, bool finished) {
  for (const std::uint32_t index : worker.types) {
    TypeInfo& type = catalog_.at(index);
    std::erase(hosts_[index], &worker);
    count_workers(index);
    if (!finished && worker.activations > 0 && !context_.leaving && !type.owned_elsewhere) continue;
    const auto may_return = [index](const auto& one) {
      return one.second.awaited && one.second.last_of.contains(index);
    };
    if (std::ranges::any_of(workers_, may_return)) continue;
    type.attached = !hosts_[index].empty();
  }
  if (finished) worker.types.clear();
  catalog_.announce();
}

bool WorkerDirectory::lacks_other_hosts(const TypeInfo& type) const {
  const HostedType* const others = catalog_.known(type.name);
  if (others == nullptr) return context_.agreed_members.size() > 1;
  return !others->hosts_elsewhere.empty() && others->attached && others->workers.profiles.empty();
}

void WorkerDirectory::tick() {
  for (auto& [session, worker] : workers_) {
    worker.drops.flush(sessions_, session);
    if (!worker.leaving) worker.unmoved.clear();
    if (may_move_more(worker)) move_some(worker);
    if (!worker.stops) worker.goodbye.reset();  // it has offered its types again
    if (worker.goodbye) say_goodbye_if_answered(worker);
  }
}

Time WorkerDirectory::next_deadline() const {
  Time next = kNever;
  for (const auto& [session, worker] : workers_) {
    if (may_move_more(worker)) return context_.now;
    if (worker.goodbye) next = std::min(next, worker.replies_until);
  }
  return next;
}

void WorkerDirectory::begin_leave() {
  context_.leaving = true;
  for (auto& [session, worker] : workers_) {
    if (worker.leaving) withdraw_types(worker, false);
  }
}

void WorkerDirectory::retire(Worker& worker) {
  if (!std::exchange(worker.leaving, true)) worker.retired = context_.now;
  withdraw_types(worker, worker.activations == 0 && (!worker.awaited || worker.last_of.empty()));
  evacuate(worker);
}

void WorkerDirectory::evacuate(Worker& worker) {
  using Mode = EntityShard::Mode;
  for (const auto& [key, shard] : std::map(worker.shards)) {
    if (shard->backend == nullptr || assigned(*shard) != &worker) continue;
    Worker* const heir =
        worker.has_deadline && shard->kind.local == nullptr ? least_loaded(*shard, true) : nullptr;
    if (heir != nullptr && (shard->mode == Mode::serving || shard->mode == Mode::rehosting)) {
      set_home(*shard, *heir);
      if (shard->draining()) entities_.moves.call_off(*shard);
    } else {
      entities_.moves.drain(*shard, Mode::rehosting);
    }
  }
  if (worker.unmoved.empty()) {
    worker.unmoved = activations_.in(worker);
    std::ranges::reverse(worker.unmoved);
  }
  move_some(worker);
}

// A move needs memory until it ends, and calls should not wait behind those of all idle entities.
void WorkerDirectory::move_some(Worker& worker) {
  for (std::size_t i = 0; i < kMovesAtOnce && !worker.unmoved.empty(); ++i) {
    const WorkerActivation* const one = activations_.find(worker.unmoved.back());
    worker.unmoved.pop_back();
    if (one == nullptr || one->shard->draining()) continue;
    Work* const work = one->cell->work;
    if (work != nullptr && work->state.load_failed() && work->turns.empty()) {
      Activations::drop_dormant(*work);
    } else if (activations_.of(*one->cell) == one) {
      move_when_idle(*one);
    }
  }
  say_goodbye_if_done(worker);
}

void WorkerDirectory::move_when_idle(const WorkerActivation& activation) {
  if (activation.cell->phase() == core::Phase::inactive) return;
  Work& work = entities_.table.work(*activation.shard, *activation.cell);
  work.state.request_stop(EntityState::Stop::when_idle, StopReason::moved);
  entities_.table.schedule(work);
}

// Its next host is stopping too, and may have had its GOODBYE by the time that it arrives.
void WorkerDirectory::note_departure(EntityShard& shard) {
  const std::uint32_t type = shard.kind.info->index;
  for (auto& [session, worker] : workers_) {
    if (!worker.stops || worker.out_of_time == kNever || !worker.last_of.contains(type)) continue;
    const Remains remains = unreported_in(shard);
    worker.departed[type].add(remains);
    shard.reported.add(remains);
  }
}

// A successor that attaches at once may still get them, but the worker cannot wait to learn that.
wire::StopLosses WorkerDirectory::losses_of(const Worker& worker) {
  wire::StopLosses losses;
  if (!worker.takes_losses) return losses;
  const auto lacks_host = [&](const TypeInfo& type) {
    return worker.profiles.contains(type.index) && !type.local && hosts_[type.index].empty() &&
           (!catalog_.hosted_elsewhere(type.name) || worker.last_of.contains(type.index));
  };
  std::map<std::uint32_t, Remains> by_type = worker.departed;
  for (EntityShard* const shard : entities_.table.shards()) {
    if (!lacks_host(*shard->kind.info) || shard->mode == EntityShard::Mode::arriving) continue;
    const Remains remains = unreported_in(*shard);
    by_type[shard->kind.info->index].add(remains);
    shard->reported.add({worker.cut_backlog ? remains.tells : 0, remains.states});
  }
  for (const auto& [index, remains] : by_type) {
    const TypeInfo& type = catalog_.at(index);
    if (!lacks_host(type)) continue;
    if (worker.cut_backlog) losses.tells += remains.tells;
    if (!context_.leaving && remains.states > 0) losses.states[type.name] += remains.states;
  }
  return losses;
}

void WorkerDirectory::say_goodbye_if_done(Worker& worker) {
  // The next node could not hold the messages of those activations.
  if (worker.committing > 0 && !worker.stops) return;
  if (worker.awaited) return;
  if (!worker.shards.empty() || worker.activations > 0 || !std::exchange(worker.leaving, false))
    return;
  if (!worker.types.empty()) withdraw_types(worker, true);
  worker.drops.flush(sessions_, worker.session);
  FrontSession* const session = sessions_.find(worker.session);
  const auto has_no_other_host = [this](const auto& offer) {
    return context_.leaving && !catalog_.hosted_elsewhere(offer.second.name);
  };
  if (!worker.stops && session != nullptr && session->close)
    return sessions_.drain(*session, std::ranges::any_of(worker.offers, has_no_other_host));
  if (!worker.goodbye) worker.goodbye = losses_of(worker);
  say_goodbye_if_answered(worker);
}

// Its entities have moved on by now, so only its own end waits for the ports that they have kept.
void WorkerDirectory::say_goodbye_if_answered(Worker& worker) {
  const FrontSession* const session = sessions_.find(worker.session);
  if (worker.stops && session != nullptr && session->close) {
    worker.goodbye->replies = entities_.calls.awaiting(worker.key());
    if (worker.goodbye->replies > 0 && context_.now < worker.replies_until &&
        !session->closing.begun())
      return;
    worker.goodbye->replies += entities_.calls.kept_ports().end_count(worker.key());
  }
  worker.stops = false;
  std::string envelope;
  wire::encode_goodbye(envelope, *std::exchange(worker.goodbye, std::nullopt));
  sessions_.send_raw(worker.session, envelope);
}

std::set<std::uint64_t> WorkerDirectory::needed_for_replies() const {
  std::set<std::uint64_t> needed;
  if (entities_.deadlines.out_of_time()) return needed;
  for (const auto& [session, worker] : workers_) {
    if ((worker.stops || worker.process.addresses <= 1) &&
        entities_.calls.awaiting(worker.key()) > 0)
      needed.insert(session);
  }
  return needed;
}

void WorkerDirectory::remove(Worker& worker) {
  worker.leaving = false;
  worker.last_of.clear();
  withdraw_types(worker, true);
  for (const auto& [key, shard] : std::map(worker.shards)) {
    unassign(*shard);
    for (const Cell::Owner& cell : shard->cells) {
      const WorkerActivation* const survivor = activations_.of(*cell);
      if (survivor != nullptr && assigned(*shard) == nullptr) set_home(*shard, *survivor->worker);
    }
  }
  worker.descriptions.clear();
  for (const auto& [type, profile] : worker.profiles) {
    configure(catalog_.at(type));
    count_workers(type);
  }
  entities_.table.unpause(Pause::no_credit);
  for (const std::unique_ptr<Host>& pool : worker.pools) entities_.dispatcher.remove(*pool);
  workers_.erase(std::uint64_t{worker.session});
  resize_backlog();
}

Worker* WorkerDirectory::find(std::uint64_t session) {
  const auto found = workers_.find(session);
  return found == workers_.end() ? nullptr : &found->second;
}

std::vector<Worker*> WorkerDirectory::hosts_of(const TypeInfo& type) {
  return hosts_[type.index];
}

bool WorkerDirectory::has_staying_host(const TypeInfo& type) {
  return type.local || !std::ranges::all_of(hosts_[type.index], &Worker::stops);
}

Worker* WorkerDirectory::assigned(const EntityShard& shard) const {
  const auto found = assigned_.find(shard.key());
  return found == assigned_.end() ? nullptr : found->second;
}

Worker* WorkerDirectory::least_loaded(const EntityShard& shard, bool needs_lifecycle) {
  const std::uint32_t type = shard.kind.info->index;
  const auto load = [&](const Worker* worker) {
    const bool waits = !shard.kind.info->releases->may_serve(worker->profiles.at(type).release);
    return std::tuple(needs_lifecycle && !worker->lifecycle, waits, worker->spare,
                      worker->shards_of(type));
  };
  if (hosts_[type].empty()) return nullptr;
  Worker* const least = *std::ranges::min_element(hosts_[type], {}, load);
  return needs_lifecycle && !least->lifecycle ? nullptr : least;
}

Worker* WorkerDirectory::choose(const EntityShard& shard) {
  const std::uint32_t type = shard.kind.info->index;
  if (Worker* const least = least_loaded(shard, false)) return least;
  for (auto& [session, worker] : workers_) {  // see `lingers`
    if (worker.activations > 0 && worker.types.contains(type)) return &worker;
  }
  return nullptr;
}

Worker* WorkerDirectory::assign(EntityShard& shard) {
  if (Worker* const known = assigned(shard)) return known;
  Worker* const chosen = choose(shard);
  if (chosen == nullptr) return nullptr;
  // In a merge it waits for another shard, whose handlers may be waiting for a call to this one.
  const bool takes_calls = shard.mode == EntityShard::Mode::moving && !shard.sealed &&
                           chosen->lifecycle && !chosen->leaving;
  if (shard.draining() && !takes_calls) return nullptr;
  chosen->shards[shard.key()] = &shard;
  shard.untracked = !chosen->lifecycle;
  assigned_[shard.key()] = chosen;
  if (!chosen->leaving) return chosen;
  entities_.moves.drain(shard, EntityShard::Mode::rehosting);
  entities_.table.sweep_by(context_.now);
  return nullptr;
}

const Worker* WorkerDirectory::assign_loader(EntityShard& shard, bool large) {
  if (const Worker* const known = assigned(shard)) return known;
  const std::vector<Worker*>& hosts = hosts_[shard.kind.info->index];
  if (hosts.empty()) return nullptr;
  Worker* chosen = choose(shard);
  const auto capable = std::ranges::find(hosts, true, &Worker::transfer);
  if (large && !chosen->transfer && capable != hosts.end()) chosen = *capable;
  if (!chosen->transfer) return chosen;
  chosen->shards[shard.key()] = &shard;
  assigned_[shard.key()] = chosen;
  return chosen;
}

bool WorkerDirectory::lingers(const EntityShard& shard) {
  const Worker* const worker = assigned(shard);
  return worker != nullptr && worker->leaving && worker->activations > 0 &&
         hosts_[shard.kind.info->index].empty();
}

void WorkerDirectory::set_home(EntityShard& shard, Worker& to) {
  if (Worker* const from = std::exchange(assigned_[shard.key()], &to))
    from->shards.erase(shard.key());
  to.shards[shard.key()] = &shard;
  entities_.reschedule(shard);  // its entities may be waiting for the other worker's slots
}

void WorkerDirectory::reassign(EntityShard& shard, Worker& to) {
  set_home(shard, to);
  for (const Cell::Owner& cell : shard.cells) {
    WorkerActivation* const activation = activations_.of(*cell);
    if (activation != nullptr && activation->worker != &to && !activation->owes_replies())
      move_when_idle(*activation);
  }
}

void WorkerDirectory::unassign(EntityShard& shard) {
  const auto taken = assigned_.extract(shard.key());
  if (taken.empty()) return;
  shard.untracked = false;
  taken.mapped()->shards.erase(shard.key());
  taken.mapped()->drops.flush(sessions_, taken.mapped()->session);
  say_goodbye_if_done(*taken.mapped());
  entities_.table.unpause(shard);
}

std::uint32_t WorkerDirectory::time_left_ms(const Letter& letter) const {
  if (letter.kept.deadline() == kNever || letter.kept.asker() == kNoNode || letter.traits.outbox)
    return 0;
  const auto left = std::chrono::ceil<milliseconds>(letter.kept.deadline() - context_.recent());
  return static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(left.count(), 1, wire::kTimeLeftMsMax));
}

std::string WorkerDirectory::report_timeout(const Worker& worker, const EntityShard& shard) {
  constexpr std::size_t kNamed = 8;
  std::set<std::string> running =
      entities_.calls.fail_assigned(std::nullopt, shard.key(), kMovedFromWorker);
  std::size_t saved = 0;
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->phase() != core::Phase::inactive) running.emplace(cell->id());
    if (cell->work == nullptr || !cell->work->state.saved()) continue;
    running.erase(std::string(cell->id()));
    ++saved;
  }
  std::string names = running.empty() ? "unknown" : "";
  std::size_t named = 0;
  for (auto id = running.begin(); id != running.end() && named <= kNamed; ++id, ++named) {
    names += (named == 0 ? "" : ",") + (named == kNamed ? "..." : *id);
  }
  context_.listener->log(LogLevel::warn, "worker.forced_stop",
                         "worker=" + worker.label + " type=" + shard.kind.info->name +
                             " shard=" + std::to_string(shard.id.value) +
                             " saved=" + std::to_string(saved) + " running=" + names);
  return names;
}

}  // namespace shardbus::runtime

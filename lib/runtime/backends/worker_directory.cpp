#include "runtime/backends/worker_directory.hpp"

namespace shardbus::runtime {

std::string WorkerDirectory::objection(const HostedType& offered,
                                       const std::map<std::string, Behaviour>* behaviours) {
  const bool described = behaviours != nullptr && behaviours->contains(offered.name);
  const Behaviour behaviour = described ? behaviours->at(offered.name) : Behaviour{};
  const Result<HostedType> settings = catalog_.with_storage(offered, behaviour);
  if (!settings) return settings.error().text();
  if (std::string text = catalog_.mismatch(*settings); !text.empty()) return text;
  if (behaviours != nullptr) {
    const Status valid = check_behaviour(behaviour);
    return valid ? "" : "type " + offered.name + ": " + valid.text();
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

Worker& WorkerDirectory::add(const FrontSession& session,
                             std::map<std::string, Behaviour> behaviours) {
  Worker& worker = workers_[session.number];
  worker.session = session.number;
  worker.label = session.label;
  worker.lifecycle = session.lifecycle;
  worker.transfer = session.transfer;
  if (worker.lifecycle) worker.behaviours = std::move(behaviours);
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
  if (!worker.types.insert(type.index).second) return;
  hosts_[type.index].push_back(&worker);
  catalog_.attach(type, *catalog_.with_storage(offered, worker.behaviours[type.name]));
  entities_.activations.configure(entities_.table.kind(type), worker.behaviours[type.name]);
  entities_.table.unpause(Pause::no_host);
}

// A type with no other host stays announced until the worker has `finished`. Otherwise its shards
// would be dropped under the handlers that are still running. For a leaving node it is the reverse:
// the coordinator waits only for types that were withdrawn.
void WorkerDirectory::withdraw_types(Worker& worker, bool finished) {
  for (const std::uint32_t index : worker.types) {
    TypeInfo& type = catalog_.at(index);
    std::erase(hosts_[index], &worker);
    if (finished || node_leaves_ || type.owned_elsewhere) type.attached = !hosts_[index].empty();
  }
  if (finished) worker.types.clear();
  catalog_.announce();
}

void WorkerDirectory::begin_leave() {
  node_leaves_ = true;
  for (auto& [session, worker] : workers_) {
    if (worker.leaving) withdraw_types(worker, false);
  }
}

void WorkerDirectory::retire(Worker& worker) {
  worker.leaving = true;
  withdraw_types(worker, worker.activations == 0);
  for (const auto& [key, shard] : std::map(worker.shards)) {
    if (shard->backend != nullptr) entities_.moves.drain(*shard, EntityShard::Mode::rehosting);
  }
  say_goodbye_if_done(worker);
}

void WorkerDirectory::say_goodbye_if_done(Worker& worker) {
  if (!worker.shards.empty() || !std::exchange(worker.leaving, false)) return;
  if (!worker.types.empty()) withdraw_types(worker, true);
  std::string envelope;
  wire::encode_empty(envelope, wire::Kind::goodbye);
  sessions_.send_raw(worker.session, envelope);
}

void WorkerDirectory::remove(Worker& worker) {
  withdraw_types(worker, true);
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

Worker* WorkerDirectory::assigned(const EntityShard& shard) const {
  const auto found = assigned_.find(shard.key());
  return found == assigned_.end() ? nullptr : found->second;
}

Worker* WorkerDirectory::choose(const EntityShard& shard) {
  const std::uint32_t type = shard.kind.info->index;
  const std::uint64_t first = shard.key() - shard.id.value;
  const auto load = [&](const Worker* worker) {
    return std::distance(worker->shards.lower_bound(first),
                         worker->shards.lower_bound(first + wire::kShardCountMax));
  };
  if (!hosts_[type].empty()) return *std::ranges::min_element(hosts_[type], {}, load);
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

void WorkerDirectory::unassign(EntityShard& shard) {
  const auto taken = assigned_.extract(shard.key());
  if (taken.empty()) return;
  shard.untracked = false;
  taken.mapped()->shards.erase(shard.key());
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
      entities_.calls.fail_assigned(worker.key(), shard.key(), kMovedFromWorker);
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

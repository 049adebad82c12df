#include "runtime/durable/durable_runtime.hpp"

#include <set>

#include "base/raised.hpp"
#include "wire/fields.hpp"

namespace shardbus::runtime {

namespace {

// Whether `$view` is the only reason for an activation.
bool wakes_for_view(const Turn& turn) {
  const Work& work = *turn.cell->work;
  const Behaviour& behaviour = turn.shard->kind.behaviour;
  return turn.letters.empty() && work.mailbox.size() == 1 &&
         work.mailbox.front()->message().method == kViewMethod && !work.state.arrived() &&
         !behaviour.remember &&
         std::ranges::count(behaviour.lifecycle.singletons, turn.cell->id()) == 0;
}

bool starts_as_draft(const Record& record, const Turn& turn) {
  if (turn.reloads) return record.draft != nullptr;
  return !record.is_stored() && !turn.shard->kind.is_singleton(record.id);
}

// Null if that activation has ended.
const Cell* active_cell(const DurableShard& shard, const ActivationName& name) {
  const Cell* const cell = shard.entities.cells.find(name.id);
  const auto record = shard.records.find(name.id);
  const bool alive = cell != nullptr && cell->phase() == core::Phase::active &&
                     record != shard.records.end() && record->second->activation == name.number;
  return alive ? cell : nullptr;
}

// Ahead of the queued messages, which could wait for its output or be rolled back with it.
void save_next(EntityRuntime& entities, EntityShard& shard, const Cell& cell) {
  entities.request_save(shard, cell);
  if (cell.work == nullptr) return;
  Letters& mailbox = cell.work->mailbox;
  Letter* const queued = mailbox.find(std::mem_fn(&Letter::is_save_request));
  if (queued == nullptr) return;
  std::unique_ptr<Letter> save = mailbox.take(*queued);
  save->sequence = 0;
  mailbox.put_back(std::move(save));
}

}  // namespace

DurableRuntime::DurableRuntime(EntityRuntime& entities, Catalog& catalog, Links& links,
                               Outbox::Ask ask)
    : context_(entities.context),
      entities_(entities),
      catalog_(catalog),
      link_(context_, entities_.table.completions()),
      table_(context_, entities_.outputs, entities_.tracer,
             link_.store().describe().several_writers),
      outbox_(context_, catalog, link_, table_, std::move(ask),
              [this](Record& record, const std::string& name) { reminders_.remove(record, name); }),
      reminders_(context_, link_, table_, outbox_),
      leases_(entities_, links, link_, table_),
      loader_(read_parts()),
      followers_(entities_, catalog, links, link_, table_, leases_, loader_),
      watch_(context_, catalog, link_, leases_),
      indexes_(context_, catalog, link_, table_),
      refusals_(entities_, loader_),
      recorder_(context_, {entities_.activations, entities_.outputs, table_, entities_.calls,
                           outbox_, reminders_, loader_, indexes_, followers_}),
      purges_(entities_, links, link_, table_, recorder_) {
  add_databases();
}

void DurableRuntime::add_databases() {
  const Committer::Parts parts{entities_.table,      link_,     table_,     leases_, outbox_,
                               entities_.dispatcher, refusals_, followers_, recent_};
  for (auto next = static_cast<std::uint32_t>(scans_.size()); next < table_.databases(); ++next) {
    scans_.emplace_back(read_parts(), loader_, next);
    const Committer& small = committers_.emplace_back(context_, parts, next);
    committers_.emplace_back(context_, parts, next, &small);
  }
}

void DurableRuntime::receive() {
  if (abandoned_) return;
  const Raised queue_only(context_.in_user_code);
  link_.completions()->run();
  followers_.step();
  if (closing_) return;
  reminders_.fire();
  outbox_.send();
}

void DurableRuntime::send() {
  if (abandoned_) return;
  if (scans_.size() < table_.databases()) add_databases();
  if (closing_) {
    release_when_idle();
  } else {
    watch_.step();
    indexes_.step();
    for (DueScan& scan : scans_) scan.step();
  }
  leases_.step();
  loader_.step();
  for (Committer& committer : committers_) committer.step();
  table_.evict();
}

Time DurableRuntime::next_deadline() const {
  if (abandoned_) return kNever;
  if (link_.completions()->any()) return context_.now;
  Time next =
      std::min({leases_.next_deadline(), loader_.next_deadline(), followers_.next_deadline()});
  for (const Committer& committer : committers_) next = std::min(next, committer.next_deadline());
  if (!closing_) {
    next = std::min(
        {next, reminders_.next_deadline(), outbox_.next_deadline(), watch_.next_deadline()});
    for (const DueScan& scan : scans_) next = std::min(next, scan.next_deadline());
  }
  return std::max(next, context_.now);
}

void DurableRuntime::release_when_idle() {
  std::set<const EntityShard*> busy;
  for (const std::unique_ptr<Work>& work : entities_.table.works()) {
    if (work->cell == nullptr || work->mailbox.empty()) continue;
    // A strict shard never gets its lease back on a node that was removed.
    if (!work->lacks_host() && work->shard->pause != Pause::no_lease) busy.insert(work->shard);
  }
  closed_ = std::ranges::all_of(committers_, &Committer::idle);
  for (const DurableShard& one : table_.shards()) {
    EntityShard& shard = one.entities;
    // Another node may keep it for good. The stop counts the messages that wait for it.
    if (one.epoch == 0 && busy.contains(&shard) && obstacle(shard).leased_elsewhere) continue;
    closed_ &= !busy.contains(&shard) && shard.turns == 0 && !shard.draining() &&
               !(shard.kind.owes_hooks && shard.active > 0) && vacate(shard);
  }
}

void DurableRuntime::abandon(std::string_view why) {
  const Raised queue_only(context_.in_user_code);
  abandoned_ = true;
  entities_.outputs.close();
  for (DurableShard& shard : table_.shards()) shard.releasing = true;  // nothing more is written
  for (DurableShard& shard : table_.shards()) (void)std::exchange(shard.late_sends, {});
  link_.completions()->close();
  add_databases();
  for (Committer& committer : committers_) committer.abandon(why);
}

void DurableRuntime::set_owned(EntityShard& shard, bool owned) {
  if (shard.draining() || closing_) return;
  if (owned) return leases_.want(table_.shard(shard));
  if (shard.active == 0 && shard.ready.empty()) vacate(shard);
}

bool DurableRuntime::vacate(EntityShard& shard) {
  if (shard.durable == nullptr) return true;
  while (!shard.durable->late_sends.empty())
    release_sends(shard, std::string(shard.durable->late_sends.begin()->first), false);
  leases_.release(*shard.durable);
  const std::uint32_t database = shard.durable->database;
  return shard.durable->epoch == 0 &&
         (!shard.durable->acquiring || !link_.failure(database).empty() ||
          link_.silent_at(database) <= context_.now);
}

void DurableRuntime::save_before(EntityShard& shard, const ActivationName& holder,
                                 Changes::Reply late) {
  DurableShard& durable = table_.shard(shard);
  const Cell* const cell = active_cell(durable, holder);
  if (cell == nullptr) return entities_.outputs.fail_unsaved({std::move(late)});
  std::vector<Changes::Reply>& waiting = durable.late_replies[holder.id];
  waiting.push_back(std::move(late));
  if (waiting.size() == 1) save_next(entities_, shard, *cell);
}

void DurableRuntime::after_save(EntityShard& shard, const ActivationName& sender, Send send) {
  DurableShard& durable = table_.shard(shard);
  if (const auto earlier = durable.late_sends.find(sender.id); earlier != durable.late_sends.end())
    return earlier->second.push_back(std::move(send));
  const Cell* const cell = active_cell(durable, sender);
  if (cell == nullptr || shard.kind.behaviour.persistence != Persistence::state ||
      (cell->work != nullptr && !cell->work->turns.empty()))
    return entities_.outputs.after_commit(shard.output, OutputSource::of(sender.id, sender.number),
                                          std::move(send));
  durable.late_sends[sender.id].push_back(std::move(send));
  save_next(entities_, shard, *cell);
}

void DurableRuntime::release_sends(EntityShard& shard, std::string_view id, bool saved) {
  auto& waiting = shard.durable->late_sends;
  const auto found = waiting.find(id);
  if (found == waiting.end()) return;
  const auto taken = waiting.extract(found);
  for (Send& send : taken.mapped())
    saved ? entities_.outputs.after_commit(shard.output, OutputSource::of(id), std::move(send))
          : send(false);
}

// An earlier owner may have run a release without waiting for this node, if it did not know it as a
// host. So the history is read again after the grant. That is in the first database, whose outage
// must not stop the shards of the others.
[[gnu::cold, gnu::noinline]] bool DurableRuntime::check_releases(DurableShard& shard) {
  const TypeReleases& releases = *shard.entities.kind.info->releases;
  // A first host with a description has the history read before it serves.
  bool knows = shard.epoch == 1 || !releases.is_current();
  if (!knows) {
    if (shard.awaited_read == 0)
      shard.awaited_read = catalog_.change_releases(shard.type()).demand_read();
    knows = releases.has_read(shard.awaited_read) ||
            (shard.database != 0 && releases.may_do_without(shard.awaited_read));
  }
  return shard.knows_releases = table_.subscriptions().may_serve(shard) && knows;
}

Pause DurableRuntime::check(EntityShard& shard) {
  DurableShard& durable = table_.shard(shard);
  if (durable.serves() && !abandoned_) {
    if (!durable.knows_releases && !check_releases(durable)) return Pause::no_store;
    return table_.full(durable.database) ? Pause::no_credit : Pause::none;
  }
  if (shard.mode != EntityShard::Mode::moving) leases_.want(durable);
  return Pause::no_store;
}

DurablePort::Obstacle DurableRuntime::obstacle(EntityShard& shard) {
  const DurableShard& durable = table_.shard(shard);
  // A shard learns its database only when its lease is asked for.
  const DatabaseSet* const databases = durable.epoch == 0 ? link_.databases() : nullptr;
  const std::uint32_t database =
      databases == nullptr
          ? durable.database
          : databases->home(durable.type(), shard.kind.info->store_number(shard.id));
  if (const std::string& failure = link_.failure(database); !failure.empty())
    return {failure, true};
  if (!durable.refusal.empty())
    return {durable.refusal, durable.acquire_at > context_.now, durable.contested};
  return {"the store has not granted the shard's lease yet"};
}

const std::map<std::uint64_t, release::Lack>& DurableRuntime::lacks(const Work& work) {
  static const std::map<std::uint64_t, release::Lack> kNone;
  const TypeReleases& releases = *work.shard->kind.info->releases;
  Record& record = record_of(work);
  if (record.unable && record.unable->generation == releases.generation() &&
      record.unable->revision == record.stored.revision)
    return record.unable->lacks;
  record.unable.reset();
  if (work.cell->phase() != core::Phase::inactive || !record.is_stored()) return kNone;
  for (const auto& [digest, gaps] : releases.gaps()) {
    if (!gaps.concerns_data()) continue;
    if (!record.unable) {
      record.unable = std::make_unique<UnableReleases>(
          UnableReleases{releases.generation(), record.stored.revision});
      if (record.patches) record.patches->merge(record.stored.state);
    }
    if (auto lack = gaps.lack_in(record.stored)) record.unable->lacks.emplace(digest, *lack);
  }
  return record.unable ? record.unable->lacks : kNone;
}

void DurableRuntime::open(Turn& turn) {
  Record& record = record_of(*turn.cell->work);
  const Behaviour& behaviour = turn.shard->kind.behaviour;
  turn.durable = std::make_unique<DurableTurn>();
  DurableTurn& durable = *turn.durable;
  if (turn.activates) {
    record.draft = starts_as_draft(record, turn) ? std::make_unique<Draft>() : nullptr;
    if (turn.reloads) durable.replaced = std::move(record.object);
    record.object = turn.shard->local() ? std::make_shared<GuardedObject>() : nullptr;
    record.spoiled = false;
    record.activation = turn.number;
    record.release = turn.shard->backend->routed_release(*turn.shard);
    record.narrowed.reset();
    if (record.patches) record.patches->merge(record.stored.state);
    record.reindexing = behaviour.view && wakes_for_view(turn);
  } else if (record.reindexing) {
    record.reindexing = turn.method() == kViewMethod;
  }
  if (turn.kind == Turn::Kind::invoke && turn.letters.front()->traits.event)
    table_.subscriptions().on_started(record, turn);
  turn.state.reset();
  durable.activation = record.activation;
  durable.is_draft = record.draft != nullptr;
  durable.stores_events = behaviour.persistence == Persistence::events;
  durable.read_only = turn.access == MethodAccess::read_only;
  durable.before = record.draft ? record.draft->over(record.stored, durable.stores_events)
                                : Recovery{record.stored.revision, record.stored.state,
                                           std::exchange(record.stored.events, {})};
  if (turn.activates && !record.draft) {
    const release::Gaps* const gaps = turn.shard->kind.info->releases->gaps_of(record.release);
    if (gaps != nullptr && gaps->concerns_data())
      record.narrowed = std::make_unique<NarrowedEntity>(*gaps, durable.before);
  } else if (record.narrowed) [[unlikely]] {
    durable.before.state = record.narrowed->shown();
  }
  durable.guard.object = record.object;
  durable.guard.stores_events = durable.stores_events;
  durable.guard.read_only = durable.read_only;
  if (durable.read_only) return;
  auto late = record.shard.late_replies.extract(record.id);
  if (late.empty()) return;
  if (turn.activates) return entities_.outputs.fail_unsaved(late.mapped());
  durable.late_replies = std::move(late.mapped());
}

void DurableRuntime::commit(Turn& turn, TurnResult& result) {
  if (!abandoned_ && turn.shard->durable->serves()) {
    recorder_.record(record_of(*turn.cell->work), turn, result);
    if (turn.shard->durable->late_sends.empty()) return;
    return release_sends(*turn.shard, turn.cell->id(),
                         result.outcome == TurnOutcome::done && !turn.activates);
  }
  entities_.outputs.fail_unsaved(turn.durable->late_replies);
  for (Letter& letter : turn.letters) {
    if (turn.kind == Turn::Kind::invoke)
      entities_.calls.fail(*std::exchange(letter.call, {}), Errc::unknown_outcome,
                           "the node stopped");
  }
}

void DurableRuntime::store_dead_letter(Work& work, store::OutboxMessage notice) {
  const CallPtr call = late_reply({}, {});  // sends the notice again if this commit fails too
  call->is_tell = true;
  call->tell = std::make_unique<store::OutboxMessage>(notice);
  const std::optional<std::string> why = InterruptedTells::unwrap(notice);
  if (!why) return context_.drop_tell(Errc::no_such_method, notice.method);
  outbox_.count_dead_letter();
  context_.listener->log(
      LogLevel::warn, "delivery.dead_letter",
      describe(*work.shard, *work.cell) + " method=" + notice.method + " error=" + *why);
  Record& record = record_of(work);
  notice.sequence = 0;  // it was in no outbox
  notice.created_ms = link_.store_time(context_.app_now());
  store::EntityWrite& write = table_.write(record, bytes_of(notice));
  write.dead_letters.push_back({std::move(notice), Errc::unknown_outcome, *why});
  table_.hold(record, call);
}

// Takes from one shard only, so that the reply depends on one commit.
bool DurableRuntime::give_up_waiting(const std::string& type, const ReplyAddress& to) {
  constexpr Usage kPerCommit{4096, std::size_t{8} << 20};
  for (DurableShard& shard : table_.shards()) {
    if (!shard.has_queues() || !shard.serves()) continue;
    Usage taken;
    for (const auto& [id, queue] : shard.records)
      outbox_.give_up_waiting(*queue, type, kPerCommit, taken);
    if (taken.items == 0) continue;
    OwnedReply count;
    wire::Writer(count.data).uint(taken.items);
    entities_.outputs.after_commit(shard.entities.output, {}, [this, to, count](bool committed) {
      entities_.calls.answer(
          to, committed ? count.view() : ReplyView{Errc::unknown_outcome, "the commit failed", {}});
    });
    return true;
  }
  return false;
}

void DurableRuntime::on_removed(EntityShard& shard, std::string_view id) {
  const auto found = shard.durable->records.find(id);
  if (found == shard.durable->records.end()) return;
  found->second->draft.reset();
  found->second->object.reset();
  found->second->narrowed.reset();
  found->second->unable.reset();
  found->second->events.reset();
  table_.may_evict(*found->second);
}

}  // namespace shardbus::runtime

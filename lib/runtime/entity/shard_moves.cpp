#include "runtime/entity/shard_moves.hpp"

#include "base/raised.hpp"
#include "wire/lifecycle_codec.hpp"

namespace shardbus::runtime {

namespace {

using Mode = EntityShard::Mode;

constexpr std::string_view kMovedWhileRunning = "the shard moved on while the message was handled";

// Application code may add cells while these are visited.
std::vector<Cell*> cells_of(const EntityShard& shard) {
  std::vector<Cell*> cells;
  cells.reserve(shard.cells.size());
  for (const Cell::Owner& cell : shard.cells) cells.push_back(cell.get());
  return cells;
}

}  // namespace

void ShardMoves::drain(EntityShard& shard, Mode mode) {
  if (shard.draining()) {
    if (mode != Mode::rehosting) shard.mode = mode;
    return;
  }
  const bool may_run = !context_.in_user_code && !context_.held;
  const Raised queue_only(context_.in_user_code);
  shard.mode = mode;
  shard.direct = false;
  shard.faulted = false;
  parts_.deadlines.begin(shard);
  draining_.push_back(&shard);
  parts_.table.unpause(shard);
  shard.backend->drain(shard);
  for (const Cell::Owner& cell : shard.cells)
    parts_.table.schedule(parts_.table.work(shard, *cell));
  // A worker that leaves finishes what it was sent: there may be no other host.
  if (mode != Mode::rehosting) cancel_unstarted(shard);
  if (shard.turns > 0) parts_.table.sweep_by(context_.now);
  // Shards that stop in the same pass should not wait for each other.
  for (auto left = shard.cells.size(); may_run && left > 0 && !shard.ready.empty(); --left) {
    parts_.scheduler.step(shard);
  }
}

void ShardMoves::cancel_unstarted(EntityShard& shard) {
  if (shard.turns == 0) return;
  for (Cell* const cell : cells_of(shard)) {
    if (cell->work != nullptr && !cell->work->turns.empty()) shard.backend->cancel(*cell);
  }
}

std::optional<StoppedShard> ShardMoves::take_stopped(const Clear& clear) {
  if (context_.in_user_code) return std::nullopt;
  const Raised queue_only(context_.in_user_code);
  for (std::size_t i = 0; i < draining_.size();) {
    EntityShard& shard = *draining_[i];
    if (shard.progress.awaited_lease == context_.now) {
      ++i;
      continue;
    }
    const bool stopped = has_stopped(shard);
    const Clearance clearance = shard.mode == Mode::moving ? clear(shard, stopped) : Clearance::go;
    if (clearance == Clearance::stay) {
      call_off(shard);
      return StoppedShard{.type = shard.kind.info, .id = shard.id, .stays = true};
    }
    if (!may_finish(shard, stopped, clearance)) {
      ++i;
      continue;
    }
    close(shard);
    if (shard.mode == Mode::moving) return vacate(shard);
    serve_again(shard);
  }
  return std::nullopt;
}

void ShardMoves::close(EntityShard& shard) {
  std::erase(draining_, &shard);
  shard.backend->detach(shard, Backend::Ending::drained);
  if (shard.mode != Mode::moving || !shard.strict) return;
  if (!context_.held) parts_.outputs.check_lease();  // into the operation window
  shard.gate->close();
}

std::vector<StoppedShard> ShardMoves::take_together(const std::vector<EntityShard*>& shards) {
  const Raised queue_only(context_.in_user_code);
  for (EntityShard* const shard : shards) {
    release_dormant(*shard);
    close(*shard);
  }
  std::vector<StoppedShard> stopped;
  stopped.reserve(shards.size());
  for (EntityShard* const shard : shards) stopped.push_back(vacate(*shard));
  return stopped;
}

void ShardMoves::call_off(EntityShard& shard) {
  shard.patience.applies = false;
  shard.progress.put_off.clear();
  // So that it is claimed again, which restarts the entities that had no state.
  if (shard.kind.remember != nullptr) shard.kind.remember->set_owned(shard, false);
  resume(shard);
}

bool ShardMoves::may_finish(EntityShard& shard, bool stopped, Clearance clearance) {
  if (!stopped) return false;
  if (!shard.backend->keeps_objects(shard)) {
    release_dormant(shard);
    // A worker that leaves need not wait for the transfer.
    if (shard.sealed) shard.backend->detach(shard, Backend::Ending::drained);
  }
  if (clearance == Clearance::wait) return false;
  if (shard.mode == Mode::moving && !leave_stores(shard)) return false;
  release_dormant(shard);
  return shard.mode != Mode::rehosting || !shard.backend->keeps(shard);
}

void ShardMoves::release_dormant(EntityShard& shard) {
  if (shard.dormant == 0) return;
  for (Cell* const cell : cells_of(shard)) {
    if (cell->work == nullptr || !cell->work->state.dormant() || !cell->work->turns.empty())
      continue;
    const EntityState& state = cell->work->state;
    if (!state.saved() && state.fault()) parts_.faults.lose_unsaved(shard, *cell, *state.fault());
    Activations::drop_dormant(*cell->work);
  }
}

// Serves with the objects that it has, unless it has to change its host first.
void ShardMoves::resume(EntityShard& shard) {
  std::erase(draining_, &shard);
  if (shard.sealed ? shard.backend->keeps_objects(shard) : shard.backend->can_resume(shard))
    return serve_again(shard);
  if (shard.mode == Mode::arriving) parts_.deadlines.begin(shard);
  shard.mode = Mode::rehosting;
  shard.sealed = false;
  draining_.push_back(&shard);
}

bool ShardMoves::leave_stores(EntityShard& shard) {
  if (!shard.kind.was_stored) return true;
  const EntityTable& table = parts_.table;
  const bool released = table.durable() == nullptr || table.durable()->vacate(shard);
  if (!released) shard.progress.awaited_lease = context_.now;
  return (!shard.kind.was_remembered || table.remember()->vacate(shard)) && released;
}

void ShardMoves::serve_again(EntityShard& shard) {
  if (shard.mode == Mode::closing) {
    (void)parts_.activations.timers().take_shard(shard.key(), context_.now);
  }
  // The last hooks of other entities may still call these, which must not start empty.
  if (shard.mode == Mode::closing && !shard.kind.owes_hooks) {
    lose_saved(shard);
    (void)shard.kind.history->take(shard.id);
  }
  parts_.table.bind(shard);
  shard.sealed = false;
  for (const Cell::Owner& cell : shard.cells)
    parts_.table.schedule(parts_.table.work(shard, *cell));
}

// No entity of the shard is active.
StoppedShard ShardMoves::vacate(EntityShard& shard) {
  const TypeInfo& type = *shard.kind.info;
  StoppedShard stopped{&type, shard.id};
  if (shard.watched != nullptr) shard.watched->on_lost(shard);
  const ShardRecords records{
      parts_.activations.timers().take_shard(shard.key(), context_.app_recent()),
      shard.kind.history->take(shard.id)};
  for (std::string& chunk : wire::encode_records(records)) {
    stopped.states.push_back({{}, std::move(chunk), true});
  }
  while (!shard.ready.empty()) shard.ready.pop().ready = false;
  for (const Cell::Owner& cell : shard.cells) {
    Work& work = *cell->work;
    if (work.state.saved())
      stopped.states.push_back({std::string(cell->id()), {}, false, work.state.saved()});
    while (!work.mailbox.empty()) {
      std::unique_ptr<Letter> letter = work.mailbox.pop();
      if (letter->traits.suspect) {  // its sender may be moving too, and would miss the outcome
        parts_.turns.refuse(std::move(letter), Errc::stale_owner, "the shard moved on");
        continue;
      }
      if (letter->progress.tick == 0 && !letter->is_save_request() &&
          !letter->expired(context_.now)) {
        stopped.unstarted.push_back(letter->kept.parked(type.name));
      }
      parts_.table.recycle(std::move(letter));
    }
    parts_.table.release(work);
  }
  shard.cells = CellMap(context_.config.id_secret);
  shard.patience = {};
  shard.backend = nullptr;
  shard.mode = Mode::serving;
  shard.sealed = false;
  parts_.table.unpause(shard);
  return stopped;
}

// It may be back before its last stay has ended.
void ShardMoves::end_last_stay(EntityShard& shard) {
  if (shard.mode != Mode::closing || shard.untracked) return;
  const Raised queue_only(context_.in_user_code);
  force(shard);
  release_dormant(shard);
  std::erase(draining_, &shard);
  serve_again(shard);
}

void ShardMoves::receive(EntityShard& shard, std::vector<core::SavedEntity> states) {
  end_last_stay(shard);
  std::erase(draining_, &shard);
  shard.mode = Mode::arriving;
  shard.direct = false;
  shard.sealed = true;
  parts_.deadlines.begin(shard);
  parts_.table.unpause(shard);
  for (core::SavedEntity& saved : states) {
    Work& work = parts_.table.work(shard, shard.cell(saved.id));
    work.state.on_arrived(work.cell->life,
                          std::make_shared<const std::string>(std::move(saved.state)));
    parts_.table.schedule(work);
  }
}

void ShardMoves::adopt(EntityShard& shard) {
  if (shard.mode == Mode::arriving) resume(shard);
}

void ShardMoves::turn_away(EntityShard& shard) {
  if (shard.mode != Mode::arriving) return;
  const Raised queue_only(context_.in_user_code);
  cancel_unstarted(shard);
  discard_all(shard, Backend::Ending::fenced, "the shard stays with its owner");
}

void ShardMoves::restore(EntityShard& shard, core::SavedEntity saved) {
  end_last_stay(shard);
  if (!saved.records) {
    Work& work = parts_.table.work(shard, shard.cell(saved.id));
    work.state.set_saved(saved.shared != nullptr
                             ? std::move(saved.shared)
                             : std::make_shared<const std::string>(std::move(saved.state)));
    return parts_.table.schedule(work);
  }
  ShardRecords records;
  if (wire::decode_records(saved.state, records) != Errc::ok) {
    return context_.count(Count::malformed_frames);
  }
  restore(shard, std::move(records));
}

void ShardMoves::restore(EntityShard& shard, ShardRecords records) {
  shard.kind.history->restore(shard.id, std::move(records.operations));
  for (SavedTimer& one : records.timers) {
    Work& work = parts_.table.work(shard, shard.cell(one.entity));
    work.state.set_has_timers(true);
    parts_.table.schedule(work);
    parts_.activations.timers().set(shard.key(), one.entity, std::move(one.timer),
                                    context_.app_now());
  }
}

// Ends an activation without its hook. Its code may still be running, so the mailbox gets a new
// cell.
void ShardMoves::discard(EntityShard& shard, Cell& cell, std::string_view why,
                         std::optional<StopReason> reason, LostHost host) {
  if (cell.phase() == core::Phase::inactive) {
    if (cell.work != nullptr) Activations::drop_dormant(*cell.work);
    return;
  }
  Work& work = parts_.table.work(shard, cell);
  if (work.state.drop_object()) --shard.dormant;
  parts_.activations.end(shard, cell, reason);
  const std::shared_ptr<Cell> old = shard.cells.take(cell);
  work.cell = &shard.cell(old->id());
  work.cell->life = old->life;
  work.cell->work = std::exchange(old->work, nullptr);
  parts_.table.schedule(work);
  for (const std::shared_ptr<Turn>& turn : work.turns) {
    if (host.fate != HostFate::rolled_back) parts_.faults.lose_tells(turn->letters);
  }
  parts_.turns.abandon(work, old, why, host);
}

// The replies that a worker owes are counted when the shard is detached from it.
void ShardMoves::count_cut_asks(const EntityShard& shard, Letters& letters) {
  for (const Letter& letter : letters) {
    if (letter.traits.outbox || letter.traits.reminder || letter.progress.cancelled) continue;
    if (letter.call == nullptr) {
      parts_.calls.count_as_cut(letter.caller());
    } else if (shard.local() || letter.call->slot == 0) {
      parts_.calls.count_as_cut(*letter.call);
    }
  }
}

void ShardMoves::count_started_asks(EntityShard& shard) {
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work == nullptr) continue;
    for (const std::shared_ptr<Turn>& turn : cell->work->turns)
      count_cut_asks(shard, turn->letters);
  }
}

void ShardMoves::force(EntityShard& shard) {
  cancel_unstarted(shard);
  count_started_asks(shard);
  if (shard.local()) shard.gate->close();
  shard.backend->detach(shard, Backend::Ending::timed_out);
  for (Cell* const cell : cells_of(shard)) {
    if (cell->phase() != core::Phase::inactive)
      force(parts_.table.work(shard, *cell), StopReason::moved);
  }
}

void ShardMoves::force(Work& work, StopReason reason) {
  EntityShard& shard = *work.shard;
  Cell* const cell = work.cell;
  const bool moves = reason == StopReason::moved;
  EntityState::Bytes saved = work.state.saved();
  const bool kept = shard.kind.durable != nullptr || saved ||
                    (moves && !work.state.dormant() && shard.backend->salvage(shard, *cell, saved));
  if (!work.state.saved()) work.state.set_saved(shard.carried.restored(cell->id(), saved));
  const std::string_view method =
      work.turns.empty() ? "(deactivation)" : work.turns.front()->method();
  context_.count(Count::forced_stops);
  context_.listener->log(LogLevel::warn, "entity.forced_stop",
                         describe(shard, *cell) + " shard=" + std::to_string(shard.id.value) +
                             " method=" + std::string(method) +
                             (kept ? " state=kept" : " state=lost") +
                             " reason=its handler did not end in time");
  if (!moves)
    return discard(shard, *cell, "the deactivation hook did not end within handoff_timeout", reason,
                   {HostFate::stuck});
  if (!kept) {
    parts_.activations.timers().cancel_all(shard.key(), cell->id());
    parts_.faults.note_loss(shard, entity_name(shard, *cell) + " lost its state: method " +
                                       std::string(method) + " did not end in time");
  }
  discard(shard, *cell, kMovedWhileRunning, std::nullopt, {HostFate::stuck});
}

void ShardMoves::refuse_queued(EntityShard& shard, std::string_view why) {
  const bool hosted = shard.kind.info->hosted();
  const Status error =
      hosted ? Status(Errc::stale_owner, std::string(why)) : no_worker_hosts(shard.kind.info->name);
  for (Cell* const cell : cells_of(shard)) {
    if (cell->work == nullptr) continue;
    // A request to save has no sender, and a kept port may still need it.
    Letters letters = cell->work->mailbox.take_if(std::not_fn(&Letter::is_save_request));
    parts_.faults.lose_tells(letters);
    if (parts_.deadlines.out_of_time()) count_cut_asks(shard, letters);
    while (!letters.empty()) parts_.turns.refuse(letters.pop(), ReplyView::of(error));
  }
}

void ShardMoves::lose_saved(EntityShard& shard) {
  std::size_t states = 0;
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work != nullptr && cell->work->state.drop_saved()) ++states;
  }
  lost_.add(*shard.kind.info, shard.id, states);
}

Letters ShardMoves::take_durable_tells(EntityShard& shard) {
  Letters all;
  if (shard.kind.durable == nullptr) return all;
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work == nullptr) continue;
    Letters own = cell->work->mailbox.take_if(std::mem_fn(&Letter::is_durable_tell));
    while (!own.empty()) all.push(own.pop());
  }
  return all;
}

void ShardMoves::drop(EntityShard& shard, bool fenced) {
  const Raised queue_only(context_.in_user_code);
  if (shard.watched != nullptr) shard.watched->on_lost(shard);
  if (shard.local()) cancel_unstarted(shard);
  if (shard.kind.remember != nullptr) shard.kind.remember->set_owned(shard, false);
  if (!fenced) release_dormant(shard);
  // With no other owner to fence against, handlers and hooks may finish.
  const bool graceful = shard.local() ? shard.kind.behaviour.hooks : shard.active > 0;
  if (!fenced && graceful) {
    drain(shard, Mode::closing);
    return refuse_queued(shard, "the shard moved on");
  }
  for (Cell* const cell : cells_of(shard)) {
    std::shared_ptr<const std::string> state;
    if (!fenced && shard.kind.durable == nullptr && shard.backend->salvage(shard, *cell, state) &&
        state) {
      lost_.add(*shard.kind.info, shard.id, 1);
    }
  }
  lose_saved(shard);
  discard_all(shard, fenced ? Backend::Ending::fenced : Backend::Ending::unhosted,
              "the shard moved on");
}

void ShardMoves::discard_all(EntityShard& shard, Backend::Ending ending, std::string_view why) {
  std::erase(draining_, &shard);
  // References that inline entities handed to the application keep working.
  if (shard.local() && (shard.strict || shard.turns > 0 || parts_.table.pooled())) {
    shard.gate->close();
  }
  if (parts_.deadlines.out_of_time()) count_started_asks(shard);
  shard.backend->detach(shard, ending);
  refuse_queued(shard, why);
  discard_entities(shard, kMovedWhileRunning);
  leave_stores(shard);
  refuse_queued(shard, why);  // what destructors sent
  (void)vacate(shard);
}

void ShardMoves::discard_entities(EntityShard& shard, std::string_view why) {
  for (Cell* const cell : cells_of(shard)) {
    if (cell->work != nullptr) {
      discard(shard, *cell, why);
    } else {  // most are idle, and need no Work just to be destroyed
      parts_.activations.end(shard, *cell, std::nullopt);
      (void)shard.cells.take(*cell);
    }
  }
}

void ShardMoves::interrupt(EntityShard& shard, std::string_view why) {
  const Raised queue_only(context_.in_user_code);
  if (shard.local()) {
    cancel_unstarted(shard);
    shard.gate->close();
  }
  if (shard.backend == nullptr) return;
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->phase() == core::Phase::active)
      parts_.activations.timers().cancel_all(shard.key(), cell->id());
  }
  if (shard.active > 0) shard.backend->interrupt(shard, why);
  discard_entities(shard, why);
  if (shard.local()) parts_.table.open_gate(shard);
}

void ShardMoves::discard_contents(EntityShard& shard, std::string_view why) {
  const Raised queue_only(context_.in_user_code);
  refuse_queued(shard, why);
  interrupt(shard, why);
  refuse_queued(shard, why);  // what had not started, and what destructors sent
  leave_stores(shard);
}

void ShardMoves::drop_all(std::string_view why) {
  const Raised queue_only(context_.in_user_code);
  for (EntityShard* const shard : parts_.table.shards()) {
    if (shard->local()) cancel_unstarted(*shard);
    discard_all(*shard, Backend::Ending::fenced, why);
  }
}

void ShardMoves::host_lost(EntityShard& shard, Cell& cell, std::string_view why, LostHost host) {
  const Raised queue_only(context_.in_user_code);
  if (cell.phase() == core::Phase::active)
    parts_.activations.timers().cancel_all(shard.key(), cell.id());
  discard(shard, cell, why, std::nullopt, host);
  parts_.table.unpause(shard);
}

void ShardMoves::expect_last_hooks() {
  for (EntityKind& kind : parts_.table.kinds())
    kind.owes_hooks = kind.behaviour.hooks || kind.worker_hooks;
}

bool ShardMoves::owes_last_hooks() const {
  return std::ranges::any_of(parts_.table.shards(), [](const EntityShard* shard) {
    return shard->kind.owes_hooks && shard->active > 0;
  });
}

void ShardMoves::give_up_states() {
  expect_last_hooks();
  for (EntityShard* const shard : parts_.table.shards()) {
    if (shard->mode == Mode::moving || shard->mode == Mode::arriving) continue;
    if (!shard->kind.owes_hooks) lose_saved(*shard);
    if (shard->kind.behaviour.hooks) drain(*shard, Mode::closing);
  }
  lost_.log();
}

void ShardMoves::end_last_hooks() {
  for (EntityShard* const shard : parts_.table.shards()) {
    if (shard->mode != Mode::moving && shard->mode != Mode::arriving) lose_saved(*shard);
  }
  lost_.log();
}

bool ShardMoves::start_last_hooks() {
  constexpr int kRoundsMax = 8;  // hooks may call each other without end
  bool started = false;
  for (EntityShard* const shard : parts_.table.shards()) {
    if (!shard->kind.owes_hooks || shard->active == 0 || shard->draining()) continue;
    if (hook_rounds_ == kRoundsMax) {
      shard->kind.owes_hooks = false;
      context_.listener->log(LogLevel::warn, "entity.forced_stop",
                             "type=" + shard->kind.info->name +
                                 " shard=" + std::to_string(shard->id.value) +
                                 " reason=deactivation hooks keep activating its entities");
      continue;
    }
    drain(*shard, Mode::closing);
    started = true;
  }
  if (started) ++hook_rounds_;
  return started;
}

void ShardMoves::tick() {
  const Raised queue_only(context_.in_user_code);
  for (std::size_t i = 0; i < draining_.size(); ++i) {
    EntityShard& shard = *draining_[i];
    if ((shard.active > 0 || shard.releasing) && parts_.deadlines.expire(shard)) force(shard);
  }
  lost_.log();
}

Time ShardMoves::next_deadline() const {
  if (lost_.unlogged()) return context_.now;
  Time next = kNever;
  for (const EntityShard* const shard : draining_) {
    if (!shard->sealed) next = std::min(next, parts_.deadlines.due(*shard));
  }
  return next;
}

}  // namespace shardbus::runtime

#include "runtime/durable/turn_recorder.hpp"
#include "runtime/calls/fingerprint.hpp"
#include "runtime/entity/turn_work.hpp"
#include "runtime/views/view_json.hpp"
#include "wire/patch.hpp"

namespace shardbus::runtime {

namespace {

bool has_refusal(const Call& call) {
  const Errc own = call.reply ? call.reply->code : Errc::ok;
  return own != Errc::ok && own != Errc::no_reply && own != Errc::reply_evicted;
}

// A worker reports a refusal as `done` if it has left the entity as it was.
bool is_intact_refusal(const Turn& turn, const TurnResult& result) {
  return turn.kind == Turn::Kind::invoke && has_refusal(*turn.letters.front()->call) &&
         result.outcome == TurnOutcome::done && !turn.shard->local() && turn.letters.size() == 1 &&
         !result.changes.alters_entity() && result.changes.bytes() == 0 &&
         result.changes.replies.empty() && turn.durable->timers.empty();
}

bool has_patch(const Changes& changes) {
  return std::ranges::any_of(changes.events, wire::is_patch);
}

// A timer that only reads creates nothing, so it need not wait for a write.
bool starts_read(const EntityKind& kind, const Effect& change) {
  return std::ranges::any_of(kind.behaviour.methods, [&](const MethodOptions& method) {
    return method.name == change.timer.method && method.access == MethodAccess::read_only;
  });
}

// A queue has no state, so its refusal needs no rollback.
std::optional<OwnedReply> refuse_if_full(const QueueGate& gate, Record& queue, TurnResult& result) {
  std::string why = gate.refusal(queue, result.changes.tells.front());
  if (why.empty()) return std::nullopt;
  result.outcome = TurnOutcome::refused;
  result.intact = true;
  queue.shard.entities.kind.totals.refusals.add(Errc::mailbox_full);
  return OwnedReply{Errc::mailbox_full, std::move(why)};
}

// Completes the changes of a host that lacks part of another release. A snapshot with a carried
// value would be stale, so the events are kept instead, behind the initial state if there is one.
[[gnu::cold]] void widen(DurableTable& table, Record& record, Changes& changes) {
  const EntityKind& kind = record.shard.entities.kind;
  const bool stores_events = kind.behaviour.persistence == Persistence::events;
  const release::Gaps* const gaps = kind.info->releases->gaps_of(record.release);
  const bool outdated = gaps != nullptr && gaps->outdates_snapshots();
  if (outdated && !record.narrowed)
    record.narrowed = std::make_unique<NarrowedEntity>(record.stored.state);
  if (!record.narrowed) return;
  const std::size_t states = changes.state && !stores_events ? 1 : 0;
  record.narrowed->widen(changes, record.stored.revision + changes.events.size() + states,
                         stores_events);
  if (!outdated || changes.erase) return;
  if (changes.initial && !record.is_stored() && !changes.events.empty()) {
    // An empty one says that the host could not save it. Then only the snapshot has those values.
    if (changes.initial->empty()) return;
    record.stored.state = {record.stored.revision, changes.version, changes.initial};
    table.write(record, changes.initial->size()).state = record.stored.state;
  }
  changes.state.reset();
}

void note_kept_port(const Turn& turn, Letter& letter, Call& call, Time now) {
  EntityKind& kind = *letter.kind;
  const std::optional<Duration> declared = turn.shard->backend->port_wait(*turn.shard, *turn.cell);
  const bool has_hook = kind.local != nullptr ? kind.behaviour.hooks : kind.worker_hooks;
  PortUse& use = letter.method().ports;
  use.kept |= declared != Duration::zero();
  use.hook_may_answer = has_hook && !kind.methods.sends_between_turns;
  kind.methods.keep_ports |= use.kept;
  call.keeps_port = true;
  call.port = {now, declared ? now + *declared : kNever, call.port.nested_since, &use};
}

// Turns the reported view into JSON.
std::optional<OwnedReply> convert_view(const Record& record, Changes& changes) {
  if (!changes.view || changes.erase) return std::nullopt;
  if (record.narrowed && record.view) record.narrowed->widen_view(*changes.view, *record.view);
  Result<std::string> json = view_to_json(*changes.view);
  if (!json) return OwnedReply{json.error().code(), json.error().text()};
  changes.view = std::move(*json);
  return std::nullopt;
}

}  // namespace

void TurnRecorder::record(Record& record, Turn& turn, TurnResult& result) {
  DurableTurn& durable = *turn.durable;
  Changes& changes = result.changes;
  for (Changes::Reply& late : durable.late_replies) changes.replies.push_back(std::move(late));
  if (durable.stale) replace_object(record, turn);
  // A worker ran it before it could know that the node had refused an earlier turn.
  if (record.spoiled && turn.kind == Turn::Kind::invoke && !durable.asked &&
      changes.replies.empty()) {
    result.outcome = TurnOutcome::skipped;
    return;
  }
  take_own_replies(turn, changes);
  if (record.narrowed && has_patch(changes)) record.narrowed->widen_patch(changes.events[0]);
  if (is_intact_refusal(turn, result)) {
    result.outcome = TurnOutcome::refused;
    result.intact = true;
  }
  if (record.spoiled) {
    roll_back(record, turn, result,
              {Errc::handler_failed, "the message before it was rolled back"});
  } else if (std::optional<OwnedReply> refusal = objection(record, turn, result)) {
    if (turn.kind == Turn::Kind::activate) {
      result.outcome = TurnOutcome::inactive;
      result.error = std::move(refusal->data);
      return;
    }
    if (durable.asked) refusal->code = Errc::handler_failed;  // a retry would ask again
    roll_back(record, turn, result, *refusal);
  } else if (turn.kind == Turn::Kind::invoke && turn.letters.front()->traits.event) {
    apply_event(record, turn, result);
  } else {
    apply(record, turn, changes);
  }
  if (turn.kind == Turn::Kind::deactivate && record.patches) fold_patches(record, turn.reason);
  hold_replies(record, turn, changes);
}

void TurnRecorder::erase(Record& record) {
  Changes changes{.erase = record.is_stored()};
  write(record, changes, false);
  if (record.positions) parts_.table.subscriptions().on_purged(record);
  parts_.reminders.cancel_all(record);
  record.spoiled = true;
}

// The stored state still has the entries that its patches have removed or replaced. Writing it
// whole would slow a move or a rollback, so those do that only for a removal.
void TurnRecorder::fold_patches(Record& record, StopReason reason) {
  PatchLog& patches = *record.patches;
  const bool hurries = reason == StopReason::moved || reason == StopReason::failed;
  if (!patches.any_stored() || (hurries && !patches.hides_removal()) || !record.can_recover())
    return;
  patches.merge(record.stored.state);
  const std::size_t bytes = record.stored.state.data->size();
  store::EntityWrite& write = parts_.table.write(record, bytes);
  parts_.table.note_value(record.shard, bytes);
  write.state = record.stored.state;
  write.remove_events_to = patches.end();
  write.events.clear();
}

// They nearly always come in the order of their messages.
void TurnRecorder::take_own_replies(Turn& turn, Changes& changes) {
  const Letter* next = turn.letters.front();
  std::erase_if(changes.replies, [&](Changes::Reply& one) {
    if (!one.to.valid()) {  // a tell was refused
      const ReplyView reply = one.reply.view();
      // The messages of a batch have the same names.
      if (const Letter* const first = turn.letters.front(); first != nullptr && !reply.ok()) {
        context_.drop_tell(first->name(), reply.error, reply.text);
      } else {
        parts_.calls.answer(one.to, reply);
      }
      return true;
    }
    const auto is_for = [&](const Letter& letter) {
      return turn.kind == Turn::Kind::invoke && letter.reply_address(context_.self()) == one.to;
    };
    const Letter* const own = next != nullptr && is_for(*next) ? next : turn.letters.find(is_for);
    if (own == nullptr) return false;
    next = own->next;
    parts_.calls.set_reply(*own->call, std::move(one.reply));
    return true;
  });
}

std::optional<OwnedReply> TurnRecorder::objection(Record& record, const Turn& turn,
                                                  TurnResult& result) const {
  const Changes& changes = result.changes;
  if (result.outcome == TurnOutcome::failed) return OwnedReply{Errc::handler_failed, result.error};
  if (result.outcome == TurnOutcome::refused ||
      (turn.kind == Turn::Kind::deactivate && turn.reason == StopReason::failed)) {
    return OwnedReply{Errc::handler_failed, "the handler failed, and its changes were discarded"};
  }
  if (turn.kind == Turn::Kind::invoke) {  // a batch handler may return the failure of its one item
    const Call& call = *turn.letters.front()->call;
    if (call.attempt && (call.attempt->backoff || call.attempt->tries.failures > 0) && call.reply &&
        call.reply->code == Errc::handler_failed)
      return call.reply;
  }
  if (changes.bytes() > kChangeBytesMax) {
    return OwnedReply{Errc::too_large,
                      "the handler's changes have " + std::to_string(changes.bytes()) +
                          " bytes and were discarded; the limit is 256 MiB, so split the entity"};
  }
  if (!changes.erase && has_patch(changes)) {
    const store::State state =
        record.draft ? record.draft->over(record.stored, false).state : record.stored.state;
    if (turn.durable->stores_events || !record.can_recover() ||
        !record.patch_log().fits(state, changes)) {
      return OwnedReply{Errc::handler_failed,
                        "the handler's `$patch` does not fit the stored state, and was discarded; "
                        "report the whole state instead"};
    }
    if (record.patches->outgrows(state, changes.events[0]))
      return OwnedReply{Errc::too_large, "the state would exceed 256 MiB; split the entity"};
  }
  if (!changes.reminders.empty() && !Reminders::fit(record, changes.reminders)) {
    return OwnedReply{Errc::too_large,
                      "an entity may have 10000 reminders with 64 MiB; cancel some first"};
  }
  const bool drains = turn.kind != Turn::Kind::invoke || turn.letters.front()->traits.outbox;
  if (!changes.tells.empty()) {
    if (record.shard.has_queues()) return refuse_if_full(parts_.outbox.gate(), record, result);
    if (!parts_.outbox.has_room(record, drains))
      return OwnedReply{Errc::overloaded, "the outbox is full; wait for its receivers to catch up"};
  }
  return convert_view(record, result.changes);
}

void TurnRecorder::roll_back(Record& record, Turn& turn, TurnResult& result,
                             const OwnedReply& error) {
  bool overtaken = false;  // by the rest of its run, although it will be sent again
  for (const Letter& letter : turn.letters) {
    if (turn.kind != Turn::Kind::invoke) break;
    Call& call = *letter.call;
    if (call.is_tell && result.outcome == TurnOutcome::done)
      context_.drop_tell(letter.name(), error.code, error.view().text);
    if (!has_refusal(call) || record.spoiled) parts_.calls.set_reply(call, error);
    if (auto again = parts_.calls.redelivery(call, call.reply->view())) {
      call.reply = std::move(again);
      parts_.table.retain(record);
    }
    // A refusal may be tried again, unless the outbox is about to report it as final.
    const ErrorInfo& info = error_info(call.reply->code);
    const bool final = (is_final(info.code) && info.code != Errc::cancelled) ||
                       (call.from_outbox && !is_passing(info.code));
    if (!final) Calls::forget_operation(call);
    overtaken |= !final && call.from_outbox && !turn.cell->work->turns.empty() &&
                 !turn.cell->work->turns.front()->concurrent;
  }
  for (Changes::Reply& other : result.changes.replies) {
    if (other.reply.code == Errc::ok) other.reply = {Errc::handler_failed, error.data};
  }
  if (turn.durable->work) turn.durable->work->undo();
  const bool reads = turn.access == MethodAccess::read_only && !result.changes.alters_entity();
  const bool intact = reads || (result.outcome == TurnOutcome::refused && result.intact);
  if (turn.kind != Turn::Kind::deactivate && (!intact || turn.durable->tainted || overtaken))
    replace_object(record, turn);
}

void TurnRecorder::replace_object(Record& record, Turn& turn) {
  if (!std::exchange(record.spoiled, true)) context_.count(Count::rollbacks);
  if (turn.durable->stores_events) parts_.table.cache_events(record);
  parts_.activations.request_stop(*turn.shard, *turn.cell, StopReason::failed);
}

// Leaves in `changes` what is to be written now.
void TurnRecorder::update_draft(Record& record, Turn& turn, Changes& changes) {
  Draft& draft = *record.draft;
  const bool invoked = turn.kind == Turn::Kind::invoke;
  const bool writes = turn.access != MethodAccess::read_only && turn.method() != kSaveMethod;
  // Work that outlived its turn has changed the entity, and a reply or its tell may show that.
  const bool shown =
      draft.changes.alters_entity() || (turn.method() == kSaveMethod && !changes.tells.empty());
  if (invoked && (writes || (shown && changes.alters_entity())))
    return commit_draft(record, *turn.cell);
  if (turn.kind == Turn::Kind::deactivate) {
    changes = {.erase = changes.erase, .replies = std::move(changes.replies)};
    return turn.durable->timers.clear();
  }
  if (changes.alters_entity()) draft.take_entity(changes);
  if (invoked) return;
  draft.changes.tells = std::exchange(changes.tells, {});
  draft.changes.reminders = std::exchange(changes.reminders, {});
  // Released programs start a new entity's timers with a read. Each tick is a write of its own.
  const bool erased = record.stored.revision > 0;
  for (Effect& change : std::exchange(turn.durable->timers, {})) {
    std::erase_if(draft.timers, [&](auto& held) { return held.timer.name == change.timer.name; });
    const bool waits =
        erased && change.kind == Effect::Kind::set_timer && !starts_read(turn.shard->kind, change);
    if (!waits && turn.reloads) continue;  // it is running already
    (waits ? draft.timers : turn.durable->timers).push_back(std::move(change));
  }
  if (!turn.letters.empty()) on_activate_request(record, *turn.cell, *turn.letters.front());
}

// A remembered entity is restarted by a tell. If its hook gives it a state that was never stored,
// then it was remembered for a read.
void TurnRecorder::on_activate_request(Record& record, Cell& cell, const Letter& request) {
  if (!record.draft || record.spoiled) return;
  const bool restarts =
      record.shard.entities.kind.behaviour.remember && request.kept.asker() == kNoNode;
  if (!restarts || !record.draft->changes.alters_entity()) commit_draft(record, cell);
}

void TurnRecorder::commit_draft(Record& record, Cell& cell) {
  const std::unique_ptr<Draft> draft = std::move(record.draft);
  write(record, draft->changes, true);
  for (Effect& change : draft->timers)
    parts_.activations.change_timer(record.shard.entities, cell, std::move(change));
}

void TurnRecorder::write(Record& record, Changes& changes, bool from_hook) {
  if (changes.alters_entity()) write_entity(record, changes);
  if (changes.view || record.view) write_view(record, changes);
  for (store::OutboxMessage& tell : changes.tells) parts_.outbox.add(record, std::move(tell));
  for (Effect& change : changes.reminders)
    parts_.reminders.apply(record, std::move(change), from_hook);
}

void TurnRecorder::apply(Record& record, Turn& turn, Changes& changes) {
  if (turn.kind == Turn::Kind::invoke) record.retained = false;
  if (record.draft) update_draft(record, turn, changes);
  write(record, changes, turn.kind != Turn::Kind::invoke);
  // Otherwise a reindex would bring all entities into memory.
  if (record.reindexing && turn.kind == Turn::Kind::invoke && !changes.erase)
    parts_.activations.request_stop(*turn.shard, *turn.cell, StopReason::idle);
  for (Effect& change : turn.durable->timers)
    parts_.activations.change_timer(*turn.shard, *turn.cell, std::move(change));
  if (!changes.erase) return;
  parts_.reminders.cancel_all(record);
  record.spoiled = true;
  parts_.activations.request_stop(*turn.shard, *turn.cell, StopReason::requested);
}

// Its source takes an empty reply to mean that the cursor has advanced.
void TurnRecorder::apply_event(Record& record, Turn& turn, TurnResult& result) {
  const Letter& letter = *turn.letters.front();
  if (has_refusal(*letter.call) || !parts_.table.subscriptions().advance_cursor(record, letter))
    return roll_back(record, turn, result, {Errc::overloaded, "an earlier event has failed"});
  apply(record, turn, result.changes);
  parts_.calls.set_reply(*letter.call, {});
  // RefusedWrites knows it by that, as it has no operation id.
  letter.call->fingerprint = fingerprint_of(letter.message(), FingerprintBy::bytes);
}

void TurnRecorder::write_entity(Record& record, Changes& changes) {
  const Behaviour& behaviour = record.shard.entities.kind.behaviour;
  if (record.narrowed || record.shard.entities.kind.info->releases->has_gaps()) [[unlikely]]
    widen(parts_.table, record, changes);
  if (!changes.erase && has_patch(changes)) {
    if (record.stored.state.data->size() > PatchLog::kSmallState)
      parts_.loader.examine_journal(record);
    // The members that hash by bytes are those that cannot read a patch.
    record.patches->add(record.stored, changes, context_.fingerprints == FingerprintBy::value);
  }
  if (behaviour.persistence == Persistence::events && (changes.erase || !changes.events.empty()))
    parts_.table.subscriptions().before_change(record, changes.erase);
  if (record.positions && behaviour.persistence == Persistence::state &&
      (changes.erase || changes.state || !changes.events.empty()))
    parts_.table.subscriptions().before_state(record, changes.erase);
  store::EntityWrite& write = parts_.table.write(record, 0);
  UsageShare& usage = record.shard.open->usage;
  for (std::string& event : changes.events) {
    usage.add(0, sizeof(store::Event) + event.size());
    parts_.table.note_value(record.shard, event.size());
    write.events.push_back({++write.revision, changes.version, std::move(event)});
    if (record.events) record.events->add(write.events.back());
  }
  if (changes.erase) changes.state = nullptr;
  record.version = changes.erase ? 0 : changes.version;
  if (changes.erase || (changes.state && behaviour.persistence == Persistence::state))
    ++write.revision;
  record.stored.revision = write.revision;
  if (!changes.state) return;
  if (record.events) record.events->clear();
  if (write.state && write.state->data) usage.remove(0, write.state->data->size());
  const std::size_t bytes = *changes.state ? (*changes.state)->size() : 0;
  usage.add(0, bytes);
  parts_.table.note_value(record.shard, bytes);
  write.state = record.stored.state = {write.revision, changes.version, std::move(*changes.state)};
  const bool trims =
      behaviour.persistence == Persistence::events && behaviour.durability.keep_events >= 0;
  std::uint64_t obsolete = record.patches ? record.patches->end() : 0;
  if (changes.erase) {
    obsolete = write.revision;
    if (behaviour.persistence == Persistence::events) parts_.followers.on_erased(record, write);
  } else if (trims || changes.trim_to > 0) {
    const auto kept =
        trims ? static_cast<std::uint64_t>(behaviour.durability.keep_events) : write.revision;
    const std::uint64_t unwanted = std::clamp(
        changes.trim_to, write.revision - std::min(write.revision, kept), write.revision);
    obsolete = std::max(obsolete, parts_.followers.trim_limit(record, unwanted));
  }
  if (record.positions) obsolete = parts_.table.subscriptions().trim_limit(record, obsolete);
  if (obsolete <= write.remove_events_to) return;
  write.remove_events_to = obsolete;
  std::erase_if(write.events,
                [&](const auto& event) { return event.revision <= write.remove_events_to; });
}

// The record's copy stays right: a rollback never gets here, and a failed commit ends the record.
void TurnRecorder::write_view(Record& record, Changes& changes) {
  const bool outdated = !changes.view && !changes.has_view && changes.alters_entity();
  if (outdated || !record.is_stored()) changes.view.emplace();
  if (!changes.view) return;
  std::string& view = *changes.view;
  if (record.view ? view == *record.view : view.empty()) return;
  if (!record.view) record.view = std::make_unique<std::string>();
  const std::size_t json_bytes = view.size();
  store::EntityWrite& write = parts_.table.write(record, json_bytes);
  const ViewIndexes& indexes = parts_.indexes.of(*record.shard.entities.kind.info);
  if (!indexes.all().empty() && !view.empty()) {
    indexes.add_keys(view, record.id, *record.view, write.view);
    record.shard.open->usage.add(0, view.size() - json_bytes);
  }
  record.view->assign(view, 0, json_bytes);
  if (write.view) record.shard.open->usage.remove(0, write.view->size());
  write.view = std::move(view);
}

// A reminder's message leaves the outbox in the commit that applies it. No repeat can run after
// that, so its id need not be kept.
void TurnRecorder::finish_tick(Record& record, const Letter& letter, Call& call) {
  const wire::Headers headers = wire::parse_headers(letter.message().headers);
  if (!headers.reminder || call.operation.empty()) return;
  if (record.history->is_current_tick(headers))
    parts_.outbox.withdraw_tick(record, *headers.reminder);
  call.keep_ms = 1;
}

void TurnRecorder::hold_replies(Record& record, Turn& turn, Changes& changes) {
  const Time until = record.shard.valid_until;
  const bool unchanged = record.uncommitted == 0;
  const bool leased = unchanged && until > context_.now && until > context_.config.clock();
  for (Letter& letter : turn.letters) {
    if (turn.kind != Turn::Kind::invoke) break;
    CallPtr call = std::move(letter.call);
    call->writes = (record.write != Record::kNoWrite || !call->operation.empty()) &&
                   turn.access != MethodAccess::read_only && !has_refusal(*call);
    if (!call->reply) call->reserved.reset();  // its port was kept
    if (call->slot != 0 && !call->from_outbox && context_.config.test == nullptr) {
      note_kept_port(turn, letter, *call, context_.now);
      parts_.calls.kept_ports().add(call);
    }
    // A worker leaves late calls out of a batch.
    const bool late = !call->from_outbox && letter.expired(context_.recent());
    if (late && call->reply && call->reply->code == Errc::expired) Calls::forget_operation(*call);
    if ((leased || (unchanged && call->is_tell)) && call->operation.empty()) {
      parts_.outputs.submit(turn.shard->output, 0, std::move(call));
      continue;
    }
    // The outbox needs an acknowledgement, and does not wait for a port that the handler kept.
    const bool unread = call->is_tell || call->from_outbox;
    // An ask may repeat an id that the sender chose, and then needs the reply.
    if (call->from_outbox && !call->operation.starts_with('$')) {
      if (!call->reply || call->reply->data.size() > wire::kPayloadBytesMax)
        parts_.calls.set_reply(*call, {Errc::reply_evicted, kReplyNotStored});
    } else if (unread && (!call->reply || call->reply->code == Errc::ok)) {
      parts_.calls.set_reply(*call, {});
    }
    if (call->from_outbox && call->reply->code == Errc::ok) finish_tick(record, letter, *call);
    parts_.table.hold(record, std::move(call));
    if (letter.trace == nullptr) continue;
    if (const std::optional<TraceSpan>& span = letter.trace->span)
      parts_.table.trace_commit(record.shard, *span);
  }
  for (Changes::Reply& other : changes.replies) {
    // A callback may have sent this message, and such a message does run during a move.
    const Letter* const cause = turn.letters.front();
    if (cause != nullptr && !cause->traits.chained && cause->is_from_entity())
      turn.shard->kind.methods.sends_between_turns = true;
    const bool by_timer = cause != nullptr && cause->is_timer_or_reminder();
    if (!turn.shard->kind.methods.sends_between_turns && !by_timer)
      parts_.calls.on_answer_by_handler(other.to);
    parts_.table.hold(record, late_reply(other.to, std::move(other.reply)));
  }
}

}  // namespace shardbus::runtime

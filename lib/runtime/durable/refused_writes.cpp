#include "runtime/durable/refused_writes.hpp"

#include <set>

#include "runtime/calls/fingerprint.hpp"
#include "wire/text.hpp"

namespace shardbus::runtime {
namespace {

std::uint64_t suspect_key(std::uint64_t shard, std::string_view id, std::string_view operation) {
  return fnv1a64(operation, fnv1a64(id) + shard);
}

Status row_refusal(Errc code, const std::string& why) {
  return Status(code, why).with_cause(kCauseRowRefused);
}

// The database's message may quote a value of any size.
std::string explain_refusal(const Status& error) {
  constexpr std::size_t kReasonBytesMax = 400;
  std::string scratch;
  return "the database refused the entity's changes: " +
         std::string(wire::clean_text(error.text().substr(0, kReasonBytesMax), scratch)) +
         "; change the value, or the index, constraint or trigger";
}

core::OutputQueue<Output>::List take_outputs(const Batch& batch, const std::string& id) {
  const std::uint64_t entity = OutputSource::of(id).entity;
  return batch.shard.entities.output.queue.take_if(batch.barrier, [&](const Output& output) {
    if (const CallPtr* const call = std::get_if<CallPtr>(&output)) return (*call)->entity == id;
    const std::uint64_t source = std::get<HeldSend>(output).entity;
    return source == entity || source == 0;
  });
}

// Its outbox and reminders may keep a write open all the time, so those do not count.
bool has_unsent_turn(const Record& record) {
  if (record.write == Record::kNoWrite) return false;
  const store::EntityWrite& open = record.shard.open->writes[record.write];
  return open.revision != open.expected_revision || !open.operations.empty();
}

}  // namespace

void RefusedWrites::release(Batch& batch, std::span<const store::EntityWrite> writes) {
  std::set<std::string_view> ids;
  for (const store::EntityWrite& write : writes) ids.insert(write.id);
  const auto is_committed = [&ids](const Output& output) {
    const CallPtr* const call = std::get_if<CallPtr>(&output);
    return call != nullptr && ids.contains((*call)->entity);
  };
  for (Output& output : batch.shard.entities.output.queue.take_if(batch.barrier, is_committed))
    entities_.calls.release(std::get<CallPtr>(output));
}

bool RefusedWrites::roll_back(Batch& batch, const Status& error) {
  const store::EntityWrite& write = batch.writes.front();
  if (write.revision == write.expected_revision && !write.state && !write.view &&
      write.outbox.empty() && write.reminders.empty() && write.operations.empty())
    return false;
  DurableShard& shard = batch.shard;
  const std::string id = write.id;
  const std::string why = explain_refusal(error);
  entities_.context.count(Count::rollbacks);
  entities_.context.listener->log(LogLevel::warn, "store.row_refused",
                                  "type=" + shard.type() + " id=" + id + " error=" + why);
  batch.writes.erase(batch.writes.begin());
  batch.records.erase(batch.records.begin());
  discard_entity(DurableTable::record(shard, id), why);
  Held own = take_outputs(batch, id);
  Held later = shard.open == nullptr ? Held() : take_outputs(*shard.open, id);
  std::vector<const Call*> writers;
  for (const Output& output : own) {
    const CallPtr* const call = std::get_if<CallPtr>(&output);
    if (call != nullptr && (*call)->writes) writers.push_back(call->get());
  }
  for (const Call* const call : writers) {
    if (!call->is_tell && !call->operation.empty()) {
      suspect(*call, writers.size() == 1 && call->from_outbox ? why : "");
    } else if (call->from_outbox) {
      suspect(*call, {});  // the event of a subscription is tried until it fits
    }
  }
  if (writers.empty() && shard.entities.kind.owes_hooks)
    entities_.faults.note_loss(shard.entities, "the database refused what a deactivation hook of " +
                                                   shard.type() + " changed");
  fail(shard, std::move(own), writers.size() == 1 ? writers.front() : nullptr, why);
  fail(shard, std::move(later), nullptr, why);
  // Its outbox and reminders go on at once, unless a hook would only be refused again.
  if (!writers.empty() && shard.serves()) loader_.load(DurableTable::record(shard, id));
  const Cell* const cell = shard.entities.cells.find(id);
  if (Work* const work = cell == nullptr ? nullptr : cell->work) {
    if (writers.empty())
      entities_.turns.refuse_queued(*work, Turns::Which::asks, Errc::store_unavailable, why);
    entities_.table.schedule(*work);
  }
  return true;
}

void RefusedWrites::discard_entity(Record& record, const std::string& why) {
  constexpr std::size_t kFencedMax = 1024;
  DurableShard& shard = record.shard;
  auto& fenced = shard.entities.output.refused;
  if (fenced.size() == kFencedMax)
    fenced.erase(std::ranges::min_element(fenced, {}, [](const auto& one) { return one.second; }));
  std::uint64_t& last = fenced[OutputSource::of(record.id).entity];
  last = std::max(last, record.activation);
  if (Cell* const cell = shard.entities.cells.find(record.id))
    entities_.moves.host_lost(shard.entities, *cell, why, {HostFate::rolled_back});
  if (const auto replies = shard.late_replies.extract(record.id))
    entities_.outputs.fail_unsaved(replies.mapped());
  if (const auto sends = shard.late_sends.extract(record.id)) {
    for (Send& send : sends.mapped()) send(false);
  }
  DurableTable::forget(record);
}

void RefusedWrites::fail(const DurableShard& shard, Held outputs, const Call* culprit,
                         const std::string& why) {
  // A repeat would make the handler's asks again.
  const Errc passing =
      shard.entities.output.calls_out ? Errc::unknown_outcome : Errc::store_unavailable;
  for (Output& output : outputs) {
    if (HeldSend* const held = std::get_if<HeldSend>(&output)) {
      held->send(false);
      continue;
    }
    Call& call = *std::get<CallPtr>(output);
    const bool final = &call == culprit;
    entities_.calls.fail(call,
                         ReplyView::of(row_refusal(final ? Errc::invalid_argument : passing, why)));
  }
}

void RefusedWrites::suspect(const Call& call, std::string verdict) {
  constexpr std::size_t kSuspectsMax = 16384;
  const std::uint64_t key = call.operation.empty()
                                ? call.fingerprint
                                : suspect_key(call.shard, call.entity, call.operation);
  if (suspects_.insert_or_assign(key, std::move(verdict)).second) oldest_first_.push_back(key);
  if (oldest_first_.size() <= kSuspectsMax) return;
  suspects_.erase(oldest_first_.front());
  oldest_first_.pop_front();
}

bool RefusedWrites::examine(Record& record, Work& work, const Letter& letter) {
  auto found = suspects_.end();
  if (letter.traits.event) {
    found = suspects_.find(fingerprint_of(letter.message(), FingerprintBy::bytes));
  } else if (letter.traits.has_operation) {
    const wire::Headers headers = wire::parse_headers(letter.message().headers);
    found = suspects_.find(suspect_key(work.shard->key(), record.id, *headers.operation));
    if (found != suspects_.end() && !found->second.empty() && letter.traits.outbox &&
        !headers.redeliver) {
      Letters own = work.mailbox.take_if([&letter](const Letter& one) { return &one == &letter; });
      entities_.turns.refuse(own.pop(),
                             ReplyView::of(row_refusal(Errc::invalid_argument, found->second)));
      entities_.table.schedule(work);
      return false;
    }
  }
  const bool is_suspect = found != suspects_.end();
  if (letter.traits.access != MethodAccess::exclusive || (!is_suspect && !record.isolated))
    return true;
  // The end of a turn or of a commit schedules the entity.
  record.isolated = true;
  if (!work.turns.empty() || has_unsent_turn(record)) return false;
  record.isolated = is_suspect;
  return true;
}

}  // namespace shardbus::runtime

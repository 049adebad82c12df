#include "runtime/durable/durable_table.hpp"

namespace shardbus::runtime {

Work* Record::work() const {
  const Cell* const cell = shard.entities.cells.find(id);
  return cell == nullptr ? nullptr : cell->work;
}

Record& DurableTable::find_record(DurableShard& shard, std::string_view id) {
  if (const auto found = shard.records.find(id); found != shard.records.end())
    return *(shard.last_found = found->second.get());
  const auto record = std::make_shared<Record>(shard, id);
  return *shard.records.emplace(record->id, record).first->second;
}

StoredHistory& DurableTable::history(Record& record, const std::vector<std::string>& loaded) {
  if (record.history == nullptr)
    record.history =
        std::make_shared<StoredHistory>(*this, record, hashes_, context_.config.id_secret, loaded);
  return *record.history;
}

void DurableTable::hold(Record& record, CallPtr call) {
  if (call->ran_before) call->entity = record.id;
  if (!call->operation.empty()) history(record).write(*call);
  Batch& open = batch(record.shard);
  open.usage.add(1, sizeof(Call) + (call->reply ? call->reply->data.size() : 0) +
                        (call->tell ? bytes_of(*call->tell) : 0));
  outputs_.submit(record.shard.entities.output, open.barrier, std::move(call));
}

void DurableTable::trace_commit(DurableShard& shard, const TraceSpan& message) {
  Batch& open = batch(shard);
  open.usage.add(0, sizeof(MessageTrace) + message.id.size() + message.tracestate.size());
  open.traces.push_back(tracer_.begin_commit(message));
}

Mail& DurableTable::mail(Record& record) {
  if (record.mail == nullptr)
    record.mail = std::make_unique<Mail>(record.shard.has_queues() ? enqueued_ : outbox_);
  return *record.mail;
}

void DurableTable::evict() {
  constexpr std::size_t kSmallState = 512;  // not worth a second read
  for (const std::weak_ptr<Record>& weak : idle_) {
    const std::shared_ptr<Record> record = weak.lock();
    if (record == nullptr || record->loading ||
        record->shard.entities.cells.find(record->id) != nullptr)
      continue;
    const Mail* const mail = record->mail.get();
    Recovery& stored = record->stored;
    if (record->uncommitted == 0 && !record->retained &&
        (!record->positions || !record->positions->is_sending()) &&
        (mail == nullptr || (mail->lanes.empty() && mail->due_ms == Mail::kNotDue))) {
      record->shard.last_found = nullptr;
      record->shard.records.erase(record->id);
    } else if (!stored.events.empty() ||
               (stored.state.data && stored.state.data->size() > kSmallState)) {
      stored = {stored.revision};
      record->shed = true;
      if (record->patches) record->patches->shed();
    }
  }
  idle_.clear();
}

void DurableTable::retain(Record& record) {
  constexpr std::size_t kRetainedMax = 64;
  if (std::exchange(record.retained, true)) return;
  retained_.push_back(record.weak_from_this());
  if (retained_.size() <= kRetainedMax) return;
  if (const std::shared_ptr<Record> oldest = retained_.front().lock()) {
    oldest->retained = false;
    may_evict(*oldest);
  }
  retained_.pop_front();
}

Batch& DurableTable::batch(DurableShard& shard) {
  if (shard.open == nullptr) {
    shard.open = std::make_unique<Batch>(shard, commits_[shard.database].uncommitted);
    shard.open->barrier = shard.entities.output.queue.open();
    queue(shard);
  }
  return *shard.open;
}

std::vector<DurableShard*> DurableTable::take_batched(std::uint32_t database, CommitLane lane,
                                                      std::size_t bytes) {
  std::vector<DurableShard*>& batched = commits_[database].batched[static_cast<std::size_t>(lane)];
  auto end = batched.begin();
  for (std::size_t taken = 0; end != batched.end() && taken < bytes; ++end) {
    if ((*end)->open != nullptr && (*end)->lane() == lane) taken += (*end)->open->usage.own().bytes;
  }
  std::vector<DurableShard*> first(batched.begin(), end);
  batched.erase(batched.begin(), end);
  return first;
}

void DurableTable::assign(DurableShard& shard, std::uint32_t database) {
  if (database >= commits_.size()) commits_.resize(database + 1);
  shard.database = shard.entities.database = database;
}

Usage DurableTable::uncommitted() const {
  Usage most;
  for (const NextCommit& one : commits_) {
    most = {std::max(most.items, one.uncommitted.items),
            std::max(most.bytes, one.uncommitted.bytes)};
  }
  return most;
}

bool DurableTable::all_full() const {
  for (std::uint32_t database = 0; database < databases(); ++database) {
    if (!full(database)) return false;
  }
  return true;
}

store::EntityWrite& DurableTable::write(Record& record, std::size_t bytes) {
  Batch& open = batch(record.shard);
  if (record.write == Record::kNoWrite) {
    record.write = static_cast<std::uint32_t>(open.writes.size());
    ++record.uncommitted;
    record.shard.entities.output.queue.on_write(open.barrier);
    if (open.writes.empty()) {  // growing would move every write
      const auto expected = std::clamp<std::size_t>(record.shard.last_writes, 3, 256);
      open.writes.reserve(expected);
      open.records.reserve(expected);
    }
    store::EntityWrite& added = open.writes.emplace_back();
    added.id = record.id;
    added.expected_revision = added.revision = record.stored.revision;
    open.records.push_back(record.weak_from_this());
    bytes += sizeof(store::EntityWrite) + record.id.size();
  }
  open.usage.add(0, bytes);
  return open.writes[record.write];
}

void DurableTable::forget(Record& record) {
  DurableShard& shard = record.shard;
  if (record.write != Record::kNoWrite) {
    Batch& open = *shard.open;
    std::swap(open.writes[record.write], open.writes.back());
    std::swap(open.records[record.write], open.records.back());
    open.records[record.write].lock()->write = record.write;
    open.writes.pop_back();
    open.records.pop_back();
  }
  shard.last_found = nullptr;
  shard.records.erase(shard.records.find(record.id));
}

// A commit removes before it adds, so a copy that the open write adds has to go too.
void DurableTable::unwrite(Record& sender, std::uint64_t sequence, bool recent) {
  store::EntityWrite& open = write(sender, sizeof sequence);
  const auto is_copy = [sequence](const auto& one) { return one.sequence == sequence; };
  if (!recent || std::erase_if(open.outbox, is_copy) == 0) open.remove_outbox.push_back(sequence);
}

}  // namespace shardbus::runtime

#include "runtime/durable/loader.hpp"
#include "wire/patch.hpp"
#include "wire/slot_id.hpp"

namespace shardbus::runtime {

namespace {

// Empty if the state and the events add up to the revision.
std::string damage_of(const store::StoredEntity& stored) {
  if (!stored.fault) return stored.fault.message();
  std::uint64_t reached = stored.state.revision;
  for (const store::Event& event : stored.events) {
    if (event.revision == reached + 1) ++reached;
  }
  if (reached == stored.revision && reached == stored.state.revision + stored.events.size())
    return {};
  return "the entity has revision " + std::to_string(stored.revision) +
         ", but its state and events reach " + std::to_string(reached) +
         "; restore them from a backup";
}

store::EntityKey key_of(const Record& record) {
  store::Fence fence = record.shard.fence();
  return {std::move(fence.type), record.id, fence.shard};
}

// The ids that decide whether the message runs, each with what is known about it.
auto operations_of(StoredHistory& history, const Letter& letter) {
  const auto with_state = [&index = history.index()](std::string_view id, bool unhashed = false) {
    if (id.empty()) return std::pair(id, OperationIndex::State::absent);
    return std::pair(id, unhashed ? index.state_of_repeat(id) : index.find(id).state);
  };
  const wire::Headers headers = wire::parse_headers(letter.message().headers);
  const std::string_view id = headers.operation.value_or("");
  return std::array{
      with_state(id, (headers.repeat || headers.keep_ms == 0) && wire::is_slot_id(id)),
      with_state(history.predecessor(headers)), with_state(headers.redeliver.value_or(""))};
}

}  // namespace

bool Loader::prepare(Record& record, Work& work, const Letter* letter) {
  const bool recovers = work.cell->phase() == core::Phase::inactive ||
                        parts_.entities.activations.reloads().is_due(work, letter);
  // A load in flight must find the revision unchanged.
  if (recovers && record.events && !record.loading && !record.can_recover())
    record.events->complete(record.stored);
  if (!record.loaded || (recovers && !record.can_recover())) {
    if (record.committed_revision == record.stored.revision) load(record);  // or after the commit
    return false;
  }
  return letter == nullptr || !letter->traits.has_operation || knows_operations(record, *letter);
}

void Loader::load(Record& record) {
  if (!std::exchange(record.loading, true)) add(record, {record.weak_from_this()});
}

void Loader::load(Record& record, Done done) {
  if (record.loaded) return done({});
  waiters_[record.weak_from_this()].push_back(std::move(done));
  load(record);
}

void Loader::tell_waiters(Record& record, const Status& outcome) {
  if (waiters_.empty()) return;
  const auto waiting = waiters_.extract(record.weak_from_this());
  if (!waiting) return;
  for (const Done& done : waiting.mapped()) done(outcome);
}

void Loader::examine_journal(Record& record) {
  using Journal = PatchLog::Journal;
  if (record.patches->journal != Journal::unknown) return;
  record.patches->journal = Journal::asked;
  const std::uint32_t database = record.shard.database;
  auto done = [weak = record.weak_from_this(), database](Result<std::vector<store::Event>> events) {
    const std::shared_ptr<Record> alive = weak.lock();
    if (alive == nullptr) return;
    Journal& journal = alive->patches->journal;
    if (!events || alive->shard.database != database) {
      journal = Journal::unknown;
    } else {
      journal = events->empty() ? Journal::usable : Journal::has_history;
    }
  };
  parts_.link.database(database)->events(key_of(record), 0, 1,
                                         parts_.link.then(database, std::move(done)));
}

void Loader::add(const Record& record, Request request) {
  if (record.shard.database >= readers_.size()) readers_.resize(record.shard.database + 1);
  Reader& reader = readers_[record.shard.database];
  (request.operation.empty() ? reader.loads : reader.lookups).waiting.push_back(std::move(request));
}

std::shared_ptr<Record> Loader::answered(std::uint32_t database, const Request& request) {
  std::shared_ptr<Record> record = request.record.lock();
  if (record == nullptr) waiters_.erase(request.record);
  if (record == nullptr || record->shard.database == database) return record;
  add(*record, request);
  return nullptr;
}

bool Loader::knows_operations(Record& record, const Letter& letter) {
  using State = OperationIndex::State;
  StoredHistory& history = parts_.table.history(record);
  const auto own = operations_of(history, letter);
  const State least = std::min({own[0].second, own[1].second, own[2].second});
  if (least != State::unknown) return least != State::looking;
  history.index().drop_cache();
  look_up_from(record, &letter);
  readers_[record.shard.database].receiving.push_back(record.weak_from_this());
  return false;
}

// One lookup also covers the messages behind this one.
void Loader::look_up_from(Record& record, const Letter* letter) {
  using State = OperationIndex::State;
  constexpr int kAhead = 1024;
  StoredHistory& history = parts_.table.history(record);
  OperationIndex& index = history.index();
  for (int i = 0; i < kAhead && letter != nullptr; ++i, letter = letter->next) {
    for (const auto& [id, state] : operations_of(history, *letter)) {
      if (state != State::unknown || index.find(id).state == State::looking) continue;
      index.set(id, {State::looking});
      add(record, {record.weak_from_this(), std::string(id)});
    }
  }
}

// The first message of a burst finds its mailbox empty. The rest would need a second round trip.
void Loader::look_up_later_arrivals(Reader& reader) {
  for (const std::weak_ptr<Record>& weak : std::exchange(reader.receiving, {})) {
    const std::shared_ptr<Record> record = weak.lock();
    const Work* const work = record == nullptr ? nullptr : record->work();
    if (work != nullptr && work->mailbox.size() > 1) look_up_from(*record, work->mailbox.front());
  }
}

std::vector<Loader::Request> Loader::take(std::uint32_t database, Queue& queue, std::size_t most) {
  if (queue.singly > 0) {
    --queue.singly;
    most = 1;
  }
  std::vector<Request> taken;
  for (; !queue.waiting.empty() && taken.size() < most; queue.waiting.pop_front()) {
    Request& request = queue.waiting.front();
    if (answered(database, request) != nullptr) taken.push_back(std::move(request));
  }
  queue.busy = !taken.empty();
  return taken;
}

void Loader::step() {
  for (std::uint32_t database = 0; database < readers_.size(); ++database) {
    if (readers_[database].loads.due() <= context_.now) send_loads(database);
    if (readers_[database].lookups.due() <= context_.now) send_lookups(database);
  }
}

Time Loader::next_deadline() const {
  Time next = kNever;
  for (const Reader& one : readers_) next = std::min({next, one.loads.due(), one.lookups.due()});
  return next;
}

void Loader::send_loads(std::uint32_t database) {
  constexpr std::size_t kPerCall = 512;
  std::vector<Request> sent = take(database, readers_[database].loads, kPerCall);
  if (sent.empty()) return;
  std::vector<store::EntityKey> keys;
  for (const Request& request : sent) {
    const std::shared_ptr<Record> record = request.record.lock();
    keys.push_back(key_of(*record));
  }
  auto done = [this, database,
               sent = std::move(sent)](Result<std::vector<store::StoredEntity>> result) {
    Queue& loads = readers_[database].loads;
    loads.busy = false;
    if (!result) return on_failure(database, loads, sent, result.error());
    for (std::size_t i = 0; i < result->size(); ++i) {
      if (const auto record = answered(database, sent.at(i)))
        on_loaded(*record, std::move((*result)[i]));
    }
    loads.waiting.insert(loads.waiting.begin(), sent.begin() + std::ssize(*result), sent.end());
  };
  parts_.link.database(database)->load(std::move(keys),
                                       parts_.link.then(database, std::move(done)));
}

void Loader::on_loaded(Record& record, store::StoredEntity stored) {
  record.loading = false;
  parts_.table.may_evict(record);
  record.version = stored.state.data ? stored.state.version : 0;
  for (const store::Event& event : stored.events)
    record.version = std::max(record.version, event.version);
  if (!stored.events.empty() && wire::is_patch(stored.events[0].data))
    record.patch_log().load(stored);
  if (const std::string damage = damage_of(stored); !damage.empty())
    return refuse_damaged(record, damage);
  if (record.loaded && stored.revision != record.stored.revision) {
    return parts_.leases.lose(record.shard, Errc::stale_owner,
                              "another writer changed entity " + record.id);
  }
  if (!record.loaded && !stored.reminders.empty()) {
    if (const std::optional<core::Anchor> anchor = core::Anchor::take(stored.reminders))
      record.anchor = std::make_unique<core::Anchor>(*anchor);
    if (const Status read = parts_.table.subscriptions().restore(record, stored.reminders); !read)
      return refuse_damaged(record, read.message());
  }
  record.stored = {stored.revision, std::move(stored.state), std::move(stored.events)};
  if (record.events) record.events->assign(record.stored.events);
  record.committed_revision = stored.revision;
  record.shed = false;
  wake(record);
  if (std::exchange(record.loaded, true)) return;  // the rest is newer in memory
  record.epoch = stored.epoch;
  if (!stored.view.empty()) record.view = std::make_unique<std::string>(std::move(stored.view));
  if (!stored.operations.empty()) parts_.table.history(record, stored.operations);
  parts_.outbox.restore(record, std::move(stored.outbox));
  parts_.reminders.restore(record, std::move(stored.reminders));
  tell_waiters(record, {});
}

void Loader::send_lookups(std::uint32_t database) {
  constexpr std::size_t kPerCall = 1024;
  look_up_later_arrivals(readers_[database]);
  std::vector<Request> sent = take(database, readers_[database].lookups, kPerCall);
  if (sent.empty()) return;
  std::vector<store::OperationKey> keys;
  for (const Request& request : sent) {
    const std::shared_ptr<Record> record = request.record.lock();
    keys.push_back({key_of(*record), request.operation});
  }
  auto done = [this, database, sent = std::move(sent)](
                  Result<std::vector<std::optional<store::Operation>>> result) {
    Queue& lookups = readers_[database].lookups;
    lookups.busy = false;
    if (!result) return on_failure(database, lookups, sent, result.error());
    for (std::size_t i = 0; i < sent.size(); ++i) {
      const std::shared_ptr<Record> record = answered(database, sent[i]);
      if (record == nullptr) continue;
      OperationIndex::Entry entry{OperationIndex::State::absent};
      if (auto& found = result->at(i))
        entry = {OperationIndex::State::stored, {}, std::move(*found)};
      record->history->index().set(sent[i].operation, std::move(entry));
      wake(*record);
    }
  };
  parts_.link.database(database)->find_operations(std::move(keys),
                                                  parts_.link.then(database, std::move(done)));
}

// Asks fail at once. Tells stay queued, and have their entity ask again after the delay.
void Loader::on_failure(std::uint32_t database, Queue& queue, const std::vector<Request>& sent,
                        const Status& error) {
  const bool damaged = error.code() == Errc::store_corrupt;
  if (damaged && sent.size() == 1) {
    const std::shared_ptr<Record> record = answered(database, sent[0]);
    if (record == nullptr) return;
    cancel(*record, sent[0]);
    return refuse_damaged(*record, error.message());
  }
  queue.waiting.insert(queue.waiting.begin(), sent.begin(), sent.end());
  queue.singly = damaged ? sent.size() : 0;
  if (damaged) return;
  queue.retry_at = context_.now + StoreLink::kRetryDelay;
  const Record* last = nullptr;
  for (const Request& request : std::exchange(queue.waiting, {})) {
    const std::shared_ptr<Record> record = answered(database, request);
    if (record == nullptr) continue;
    cancel(*record, request);
    tell_waiters(*record, {Errc::store_unavailable, error.text()});
    Work* const work = record->work();
    if (work == nullptr || std::exchange(last, record.get()) == record.get()) continue;
    parts_.entities.turns.refuse_queued(*work, Turns::Which::asks, Errc::store_unavailable,
                                        error.text());
  }
}

void Loader::cancel(Record& record, const Request& request) {
  if (request.operation.empty()) {
    record.loading = false;
  } else {
    record.history->index().erase(request.operation);
  }
  parts_.table.may_evict(record);
}

void Loader::refuse_damaged(Record& record, const std::string& why) {
  context_.count(Count::recovery_failures);
  context_.listener->log(LogLevel::error, "entity.recovery_failed",
                         "type=" + record.shard.type() + " id=" + record.id + " error=" + why);
  tell_waiters(record, {Errc::recovery_failed, why});
  Work* const work = record.work();
  if (work == nullptr) return;
  work->state.set_has_timers(false);  // or it would load again without end
  parts_.entities.turns.refuse_queued(*work, Turns::Which::all, Errc::recovery_failed, why);
}

void Loader::wake(const Record& record) {
  if (Work* const work = record.work()) parts_.entities.table.schedule(*work);
}

}  // namespace shardbus::runtime

#include "runtime/durable/event_publisher.hpp"

#include <ranges>

#include "runtime/durable/journal_read.hpp"

namespace shardbus::runtime {
namespace {

std::size_t memory_of_erased(const ErasedEvents::value_type& one) {
  constexpr std::size_t kNodeBytes = 32;
  return kNodeBytes + sizeof one + (one.second ? one.second->data.size() : 0);
}

// Those of a write that has just been committed. Without its time, an event has no cursor.
ErasedEvents take_erased(Record& record, std::uint64_t revision, std::uint64_t epoch,
                         std::int64_t time_ms) {
  ErasedEvents taken;
  if (record.erased == nullptr) return taken;
  while (!record.erased->empty() && record.erased->begin()->first <= revision) {
    auto one = record.erased->extract(record.erased->begin());
    if (std::optional<store::Event>& event = one.mapped()) {
      if (time_ms == 0) continue;
      event->epoch = epoch;
      event->time_ms = time_ms;
    }
    taken.insert(taken.end(), std::move(one));
  }
  if (record.erased->empty()) record.erased.reset();
  return taken;
}

void add_recent(ErasedEvents& to, const core::EventTail& tail, std::uint64_t first) {
  for (const store::Event& event : tail.kept()) {
    if (event.revision >= first) to.try_emplace(event.revision, event);
  }
}

// The store is not asked for what is in memory, because it may have deleted that.
std::uint64_t last_before(const ErasedEvents& erased, std::uint64_t last) {
  return erased.empty() ? last : std::min(last, erased.begin()->first - 1);
}

}  // namespace

void EventPublisher::on_erased(Record& record, const store::EntityWrite& write) const {
  if (!publishes(record)) return;
  if (record.erased == nullptr) record.erased = std::make_unique<ErasedEvents>();
  ErasedEvents& erased = *record.erased;
  // The events before an earlier erase may still be in the write, for a subscription.
  const std::uint64_t known = erased.empty() ? 0 : erased.rbegin()->first;
  for (const store::Event& event : write.events | std::views::reverse) {
    if (event.revision <= known) break;
    erased.try_emplace(event.revision, event);
  }
  erased.try_emplace(write.revision);
}

void EventPublisher::on_committed(Record& record, const store::EntityWrite& write,
                                  std::uint64_t epoch, std::int64_t time_ms) {
  ErasedEvents erased = take_erased(record, write.revision, epoch, time_ms);
  const DurableShard& shard = record.shard;
  const std::string& type = shard.type();
  if (write.revision == write.expected_revision || !sink_.takes(type)) return;
  if (shard.entities.kind.behaviour.persistence != Persistence::events) {
    if (!without_events_.insert(type).second) return;
    return context_.listener->log(
        LogLevel::warn, "pub.no_events",
        "type=" + type + " stores no events; give it that persistence, or take it off pub_type");
  }
  const std::uint64_t count = write.revision - write.expected_revision;
  if (!sink_.has_subscribers()) return sink_.skip(type, count, {});
  const auto [entity, added] =
      waiting_.try_emplace({type, record.id}, Unsent{write.expected_revision + 1});
  if (waiting_.size() > kWaitingMax) {
    waiting_.erase(entity);
    return sink_.skip(type, count, "the events of 262144 entities are waiting; add nodes");
  }
  Unsent& unsent = entity->second;
  // A database that has lost commits gives out their revisions again.
  if (write.expected_revision < unsent.last) sink_.lose_count();
  unsent = {unsent.first,
            std::max(unsent.last, write.revision),
            shard.number,
            shard.database,
            record.weak_from_this(),
            std::move(unsent.erased)};
  if (!erased.empty() && record.tail != nullptr) add_recent(erased, *record.tail, unsent.first);
  keep(unsent, std::move(erased));
  if (added) queues_[shard.database].entities.push_back(entity);
  sink_.set_waiting(waiting_.size());
}

// What does not fit is looked for in the store, and skipped if it is gone.
void EventPublisher::keep(Unsent& unsent, ErasedEvents events) {
  const std::size_t bytes_max = context_.config.buffered_bytes / 4;
  while (!events.empty()) {
    const std::size_t bytes = memory_of_erased(*events.begin());
    auto one = events.extract(events.begin());
    if (one.key() < unsent.first || erased_bytes_ + bytes > bytes_max) continue;
    if (unsent.erased.insert(std::move(one)).inserted) erased_bytes_ += bytes;
  }
}

// Sends those that are next, and returns how many revisions they were.
std::size_t EventPublisher::send_erased(Entities::value_type& entity) {
  auto& [name, unsent] = entity;
  const std::uint64_t first = unsent.first;
  for (; !unsent.erased.empty() && unsent.erased.begin()->first == unsent.first; ++unsent.first) {
    erased_bytes_ -= memory_of_erased(*unsent.erased.begin());
    const auto one = unsent.erased.extract(unsent.erased.begin());
    if (const std::optional<store::Event>& event = one.mapped())
      sink_.publish(name.first, name.second, std::span(&*event, 1));
  }
  return unsent.first - first;
}

std::uint64_t EventPublisher::first_needed(const Record& record) const {
  if (!publishes(record)) return UINT64_MAX;
  const auto found = waiting_.find({record.shard.type(), record.id});
  return found == waiting_.end() ? record.committed_revision + 1 : found->second.first;
}

// A type's workers may start after its node, so a name is only doubted once somebody waits for it.
void EventPublisher::warn_of_unknown_types() const {
  for (const std::string& type : sink_.types()) {
    const TypeInfo* const own = catalog_.find(type);
    if ((own != nullptr && own->hosted()) || catalog_.known(type) != nullptr) continue;
    context_.listener->log(LogLevel::warn, "pub.no_events",
                           "type=" + type + " has no host; start one, or correct pub_type");
  }
}

void EventPublisher::step() {
  if (!had_subscribers_ && sink_.has_subscribers()) {
    had_subscribers_ = true;
    warn_of_unknown_types();
  }
  // A commit whose outcome is unknown ends its lease.
  const std::uint64_t lost = context_.counted(Count::leases_lost);
  if (std::exchange(leases_lost_, lost) != lost) sink_.lose_count();
  for (auto& [database, queue] : queues_) {
    if (!queue.busy && !queue.entities.empty() && sink_.has_room()) send_reads(database, queue);
  }
}

Time EventPublisher::next_deadline() const {
  constexpr Duration kRoomCheck = milliseconds(5);
  if (leases_lost_ != context_.counted(Count::leases_lost)) return context_.now;
  const bool may_read = std::ranges::any_of(
      queues_, [](const auto& one) { return !one.second.busy && !one.second.entities.empty(); });
  if (!may_read) return kNever;
  return sink_.has_room() ? context_.now : context_.now + kRoomCheck;
}

// One call at a time leaves the other connections to commits and loads.
void EventPublisher::send_reads(std::uint32_t database, Queue& queue) {
  constexpr std::size_t kEntitiesPerCall = 256;
  constexpr std::uint64_t kEventsPerCall = 4096;
  std::vector<Read> reads;
  JournalRead journals;
  std::uint64_t room = kEventsPerCall;
  while (!queue.entities.empty() && reads.size() < kEntitiesPerCall && room > 0) {
    const Entities::iterator entity = queue.entities.front();
    queue.entities.pop_front();
    const auto& [name, unsent] = *entity;
    // One revision of the room is left for this entity's read.
    room -= std::min<std::uint64_t>(send_erased(*entity), room - 1);
    if (unsent.first > unsent.last) {
      waiting_.erase(entity);
      --room;
      continue;
    }
    const std::uint64_t count =
        std::min(last_before(unsent.erased, unsent.last) - unsent.first + 1, room);
    room -= count;
    reads.push_back({entity, unsent.first + count - 1});
    const std::shared_ptr<const Record> record = unsent.record.lock();
    journals.add({.entity = {name.first, name.second, unsent.shard},
                  .lowest = unsent.first,
                  .highest = reads.back().last,
                  .limit = static_cast<std::uint32_t>(count),
                  .events_suffice = true},
                 record != nullptr ? record->tail.get() : nullptr);
  }
  queue.busy = true;
  auto done = [this, &queue,
               reads = std::move(reads)](const Result<std::vector<JournalSlice>>& slices) {
    queue.busy = false;
    const JournalSlice failed{.fault = slices ? Status() : slices.error()};
    for (std::size_t i = 0; i < reads.size(); ++i)
      on_slice(reads[i], slices ? slices->at(i) : failed);
    sink_.set_waiting(waiting_.size());
  };
  std::move(journals).send(link_, database, std::move(done));
}

// A slice may end early for its size. An empty one says that the whole range is gone.
void EventPublisher::on_slice(const Read& read, const JournalSlice& slice) {
  auto& [name, unsent] = *read.entity;
  const std::uint64_t last = last_before(unsent.erased, read.last);  // it may be erased by now
  std::span<const store::Event> events;
  if (slice.fault.ok()) {
    events = {slice.events.begin(),
              std::ranges::upper_bound(slice.events, last, {}, &store::Event::revision)};
  }
  const std::uint64_t next = (events.empty() ? last : events.back().revision) + 1;
  if (const std::uint64_t missing = next - unsent.first - events.size(); missing > 0) {
    sink_.skip(name.first, missing,
               slice.fault.ok() ? "they were trimmed or erased" : slice.fault.message());
  }
  sink_.publish(name.first, name.second, events);
  unsent.first = next;
  if (next <= unsent.last) return queues_[unsent.database].entities.push_back(read.entity);
  waiting_.erase(read.entity);
}

}  // namespace shardbus::runtime

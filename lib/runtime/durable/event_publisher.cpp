#include "runtime/durable/event_publisher.hpp"

#include "runtime/durable/journal_read.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::uint64_t kEventsPerStep = 4096;

EventsByRevision take_erased(Record& record, std::uint64_t last) {
  EventsByRevision taken;
  if (record.erased == nullptr) return taken;
  while (!record.erased->empty() && record.erased->begin()->first <= last)
    taken.insert(taken.end(), record.erased->extract(record.erased->begin()));
  if (record.erased->empty()) record.erased.reset();
  return taken;
}

}  // namespace

void EventPublisher::on_erased(Record& record, const store::EntityWrite& write) const {
  if (!sink_.takes(record.shard.type())) return;
  if (record.erased == nullptr) record.erased = std::make_unique<EventsByRevision>();
  EventsByRevision& erased = *record.erased;
  // The events before an earlier erase may still be in the write, for a subscription.
  const std::uint64_t known = erased.empty() ? 0 : erased.rbegin()->first;
  for (auto event = write.events.rbegin(); event != write.events.rend(); ++event) {
    if (event->revision <= known || !sink_.has_subscribers()) break;
    erased.try_emplace(event->revision, *event);
  }
  erased.try_emplace(write.revision);
}

void EventPublisher::on_committed(Record& record, const store::EntityWrite& write,
                                  std::uint64_t epoch, std::int64_t time_ms) {
  EventsByRevision erased = take_erased(record, write.revision);
  const DurableShard& shard = record.shard;
  const std::string& type = shard.type();
  if (write.revision == write.expected_revision || !sink_.takes(type)) return;
  if (shard.entities.kind.behaviour.persistence != Persistence::events) {
    if (!without_events_.insert(type).second) return;
    return context_.listener->log(
        LogLevel::warn, "pub.no_events",
        "type=" + type + " stores no events; give it that persistence, or take it off pub_type");
  }
  const auto erases = std::ranges::count_if(erased, [](const auto& one) { return !one.second; });
  const std::uint64_t count =
      write.revision - write.expected_revision - static_cast<std::uint64_t>(erases);
  if (!sink_.has_subscribers()) return sink_.skip(type, count, {});
  const auto [entity, added] =
      waiting_.try_emplace({type, record.id}, write.expected_revision, kept_bytes_);
  if (waiting_.size() > kWaitingMax) {
    waiting_.erase(entity);
    return sink_.skip(type, count, "the events of 262144 entities are waiting; add nodes");
  }
  Unsent& unsent = entity->second;
  unsent.shard = shard.number;
  for (const store::Event& event : write.events)
    unsent.largest = std::max(unsent.largest, event.data.size());
  // What a read of the store cannot make up for gets twice the room.
  const std::size_t bytes_max = context_.config.buffered_bytes / 4;
  if (!unsent.events.add(write.expected_revision, write.revision, 2 * bytes_max))
    sink_.lose_count();
  const auto committed = [&](store::Event event) {
    event.epoch = epoch;
    event.time_ms = time_ms;
    return event;
  };
  // Only the cursor of a stored event is ever checked, so the others can do without a time.
  for (auto& [revision, event] : erased) {
    if (event && time_ms == 0 && revision > write.remove_events_to) continue;
    if (event) event = committed(std::move(*event));
    unsent.events.keep(revision, std::move(event), 2 * bytes_max);
  }
  for (const store::Event& event : write.events) {
    if (time_ms == 0 || !unsent.events.keep(event.revision, committed(event), bytes_max)) break;
  }
  if (added) requeue(entity);
  sink_.set_waiting(waiting_.size());
}

std::uint64_t EventPublisher::first_needed(const Record& record) const {
  if (!publishes(record)) return UINT64_MAX;
  const auto found = waiting_.find({record.shard.type(), record.id});
  return found == waiting_.end() ? record.committed_revision + 1 : found->second.events.first();
}

// A type's hosts may start after its node, and reconnect after its subscribers do. So a name is
// only doubted once somebody has waited for it as long as a call would.
void EventPublisher::warn_of_unknown_types() const {
  for (const std::string& type : sink_.types()) {
    const TypeInfo* const own = catalog_.find(type);
    if ((own != nullptr && own->hosted()) || catalog_.known(type) != nullptr) continue;
    context_.listener->log(LogLevel::warn, "pub.no_events",
                           "type=" + type + " has no host; start one, or correct pub_type");
  }
}

void EventPublisher::step() {
  if (!had_subscribers_ && !context_.joining && sink_.has_subscribers()) {
    had_subscribers_ = true;
    warn_at_ = context_.now + context_.config.unknown_type_wait;
  }
  if (warn_at_ <= context_.now) {
    warn_at_ = kNever;
    warn_of_unknown_types();
  }
  // A commit whose outcome is unknown ends its lease.
  const std::uint64_t lost = context_.counted(Count::leases_lost);
  if (std::exchange(leases_lost_, lost) != lost) sink_.lose_count();
  if (!kept_.empty()) send_kept();
  for (auto& [database, reads] : reads_) {
    if (reads.may_begin() && sink_.has_room()) read(database, reads);
  }
}

Time EventPublisher::next_deadline() const {
  constexpr Duration kRoomCheck = milliseconds(5);
  if (leases_lost_ != context_.counted(Count::leases_lost)) return context_.now;
  const auto may_read = [](const auto& one) { return one.second.may_begin(); };
  if (kept_.empty() && std::ranges::none_of(reads_, may_read)) return warn_at_;
  return sink_.has_room() ? context_.now : context_.now + kRoomCheck;
}

// The shard may have moved since the commit.
std::uint32_t EventPublisher::database_of(Entities::iterator entity) const {
  const DatabaseSet* const databases = link_.databases();
  return databases == nullptr ? 0 : databases->home(entity->first.first, entity->second.shard);
}

void EventPublisher::send_kept() {
  for (std::uint64_t room = kEventsPerStep; room > 0 && !kept_.empty() && sink_.has_room();) {
    const Entities::iterator entity = kept_.front();
    kept_.pop_front();
    auto& [name, unsent] = *entity;
    const core::UnsentEvents::Taken taken = unsent.events.take(room);
    room -= taken.steps;
    if (!taken.events.empty()) sink_.publish(name.first, name.second, taken.events);
    requeue(entity);
  }
  sink_.set_waiting(waiting_.size());
}

// One read at a time leaves the other connections to commits and loads.
void EventPublisher::read(std::uint32_t database, Reads& reads) {
  constexpr std::size_t kEntitiesPerCall = 256, kBytesPerCall = std::size_t{8} << 20;
  std::vector<Entities::iterator> readers;
  JournalRead journals;
  std::uint64_t room = kEventsPerStep;
  std::size_t bytes = 0;  // at most
  while (!reads.entities.empty() && readers.size() < kEntitiesPerCall && room > 0 &&
         bytes < kBytesPerCall) {
    const Entities::iterator entity = reads.entities.front();
    reads.entities.pop_front();
    auto& [name, unsent] = *entity;
    if (unsent.events.is_first_kept() || database_of(entity) != database) {
      requeue(entity);
      continue;
    }
    const std::uint64_t first = unsent.events.first(), last = unsent.events.begin_read(room);
    room -= last - first + 1;
    bytes += std::min<std::size_t>((last - first + 1) * unsent.largest,
                                   JournalRange::kBytes + 2 * unsent.largest);
    readers.push_back(entity);
    journals.add({.entity = {name.first, name.second, unsent.shard},
                  .lowest = first,
                  .highest = last,
                  .limit = static_cast<std::uint32_t>(last - first + 1),
                  .events_suffice = true},
                 nullptr);
  }
  reads.busy = true;
  auto done = [this, &reads,
               readers = std::move(readers)](const Result<std::vector<JournalSlice>>& slices) {
    reads.busy = false;
    const JournalSlice failed{.fault = slices ? Status() : slices.error()};
    for (std::size_t i = 0; i < readers.size(); ++i)
      on_slice(readers[i], slices ? slices->at(i) : failed);
    sink_.set_waiting(waiting_.size());
  };
  std::move(journals).send(link_, database, std::move(done));
}

void EventPublisher::on_slice(Entities::iterator entity, const JournalSlice& slice) {
  auto& [name, unsent] = *entity;
  std::span<const store::Event> events;
  if (slice.fault.ok()) events = slice.events;
  if (const std::optional<std::uint64_t> missing = unsent.events.end_read(events)) {
    if (*missing > 0) {
      sink_.skip(name.first, *missing,
                 slice.fault.ok() ? "they were trimmed or erased" : slice.fault.message());
    }
    sink_.publish(name.first, name.second, events);
  }
  requeue(entity);
}

// Or forgets it, if nothing is left to send.
void EventPublisher::requeue(Entities::iterator entity) {
  const Unsent& unsent = entity->second;
  if (unsent.events.empty()) return (void)waiting_.erase(entity);
  (unsent.events.is_first_kept() ? kept_ : reads_[database_of(entity)].entities).push_back(entity);
}

}  // namespace shardbus::runtime

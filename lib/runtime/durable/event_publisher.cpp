#include "runtime/durable/event_publisher.hpp"

#include "runtime/durable/journal_read.hpp"

namespace shardbus::runtime {

void EventPublisher::on_committed(const Record& record, const store::EntityWrite& write) {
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
  unsent = {unsent.first, std::max(unsent.last, write.revision), shard.number, shard.database,
            record.tail};
  if (added) queues_[shard.database].entities.push_back(entity);
  sink_.set_waiting(waiting_.size());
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
    const auto& [name, unsent] = *queue.entities.front();
    const std::uint64_t count = std::min(unsent.last - unsent.first + 1, room);
    room -= count;
    reads.push_back({queue.entities.front(), unsent.first + count - 1});
    journals.add({.entity = {name.first, name.second, unsent.shard},
                  .lowest = unsent.first,
                  .highest = reads.back().last,
                  .limit = static_cast<std::uint32_t>(count),
                  .events_suffice = true},
                 unsent.tail.lock().get());
    queue.entities.pop_front();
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
  std::span<const store::Event> events;
  if (slice.fault.ok()) events = slice.events;
  const std::uint64_t next = (events.empty() ? read.last : events.back().revision) + 1;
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

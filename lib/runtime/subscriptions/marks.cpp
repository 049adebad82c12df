#include "runtime/subscriptions/marks.hpp"

#include "wire/text.hpp"

namespace shardbus::subscription {

// A removed subscription may return. It does without an origin only where its sweep and the
// write's epoch will both show that the source is younger.
void Marks::before_change(Record& record, bool erases) {
  for (const auto* const list : {&keeper_.registry().all(), &keeper_.unlisted().all()}) {
    for (const Subscription& one : *list) {
      if (one.source != record.shard.type()) continue;
      if (!one.removed) {
        ensure(record, one);
        continue;
      }
      if (!keeper_.trusts_origins(one) || !one.precedes(record.shard.epoch))
        origins_.ensure(record, one);
      if (erases) origins_.note_missed_erase(record, one);
    }
  }
  record.epoch = record.shard.epoch;
  if (!record.positions) return;
  for (auto& one : EntityPositions::of(record).marks) {
    if (one.mark.states.note_other(record.stored.revision + 1))
      put_row(parts_.table, record, one.mark.row());
  }
}

void Marks::before_state(Record& record, bool erases) {
  const std::uint64_t revision = record.stored.revision + 1;
  for (auto& one : EntityPositions::of(record).marks) {
    StatePeriods& states = one.mark.states;
    if (erases ? states.note_other(revision) : states.note_state(revision))
      put_row(parts_.table, record, one.mark.row());
  }
}

// Once a sweep is over, a source without a mark has delivered everything.
void Marks::ensure(Record& record, const Subscription& subscription) {
  const bool has_mark = EntityPositions::find(record, subscription.receiver) != nullptr;
  if (!has_mark || subscription.sweep_from) origins_.ensure(record, subscription);
  if (has_mark) return;
  const std::uint64_t revision = record.stored.revision;
  Mark mark{subscription.receiver, subscription.number, parts_.now_ms(),
            subscription.sweep_from ? 0 : revision, revision};
  mark.trimmed = record.stored.state.data != nullptr;
  if (!record.is_stored()) mark.erased = revision;
  // A snapshot replaces the revision of an erase, which only the other marks may still know.
  if (!mark.trimmed) mark.prior_erase = record.stored.state.revision;
  for (const auto& other : EntityPositions::of(record).marks)
    mark.prior_erase = std::max(mark.prior_erase, other.mark.last_erase());
  put_row(parts_.table, record, mark.row());
  EntityPositions::of(record).marks.push_back({std::move(mark)});
}

// Events that are spared for another subscription could be trimmed before the sweep comes.
void Marks::spare_for_oldest(Record& record) {
  for (const Subscription& one : keeper_.registry().all()) {
    if (one.sweep_from && !one.removed && one.spec.after == SubscriptionSpec::After::oldest &&
        one.source == record.shard.type() && Origins::is_missing(record, one))
      ensure(record, one);
  }
}

void Marks::doubt(Record& record, const Subscription& subscription) {
  origins_.ensure(record, subscription);
  ensure(record, subscription);
  auto& [mark, lane] = *EntityPositions::find(record, subscription.receiver);
  mark.number = subscription.number;
  mark.acknowledged = 0;
  lane.reset();
  put_row(parts_.table, record, mark.row());
}

Status Marks::unpark(Record& record, const Delivery& command, std::string_view notice,
                     std::uint64_t generation) {
  EntityPositions::Marked* const marked = EntityPositions::find(record, command.name);
  const std::string source = record.shard.type() + "/" + wire::as_utf8(record.id);
  if (marked == nullptr || !marked->mark.failure) {
    return {Errc::invalid_argument, source + " is not parked for " + std::string(command.name) +
                                        "; `shardbusctl subscriptions` lists the sources that are"};
  }
  Failure& failure = *marked->mark.failure;
  const bool skips = command.kind == Delivery::Kind::skip;
  if (skips && command.to.at.revision != failure.revision) {
    return {Errc::invalid_argument, source + " is parked at revision " +
                                        std::to_string(failure.revision) + ", and not " +
                                        std::to_string(command.to.at.revision) +
                                        "; `shardbusctl subscriptions` shows the command"};
  }
  // After a replay, a purge or a trim, a notice can fail at the revision at which an event had
  // failed.
  if (skips && notice != failure.notice) {
    return {Errc::invalid_argument,
            source + " is parked at " +
                (failure.notice.empty() ? "an event" : "the notice `" + failure.notice + "`") +
                ", which this skip does not name; `shardbusctl subscriptions` shows the command"};
  }
  if (skips && failure.generation < generation) {
    return {Errc::invalid_argument,
            source +
                " waits for a replay, which would undo this skip; resume the subscription or "
                "retry the source, and skip once it is parked again"};
  }
  failure.skips = failure.skips || skips;
  failure.time_ms = 0;
  marked->lane.reset();
  put_row(parts_.table, record, marked->mark.row());
  return {};
}

void Marks::save(Record& record, const Mark& mark) {
  origins_.save(record);
  put_row(parts_.table, record, mark.row());
  trim(record, trim_limit(record, mark.trim_to));
}

// The newest event stays, so that a changed history can be recognised. An erase is newer than that.
void Marks::remove(Record& record, const std::string& receiver) {
  EntityPositions::Marked& marked = *EntityPositions::find(record, receiver);
  const Mark mark = marked.mark;
  if (mark.trim_to > mark.intact + Mark::kTrimStep) {
    marked.mark.acknowledged = record.stored.revision;
    marked.mark.since_ms = parts_.now_ms();
    save(record, marked.mark);
    if (marked.mark.intact > mark.intact) return marked.lane.reset();  // until this is committed
  }
  std::erase_if(EntityPositions::of(record).marks,
                [&mark](const auto& one) { return one.mark.receiver == mark.receiver; });
  remove_row(parts_.table, record, mark.row().name);
  origins_.save(record);
  const std::uint64_t before_newest = std::max<std::uint64_t>(record.stored.revision, 1) - 1;
  trim(record, trim_limit(record, std::min(mark.trim_to, before_newest)));
}

void Marks::abandon(Record& record, const Subscription& removed) {
  const Mark& mark = EntityPositions::find(record, removed.receiver)->mark;
  if (mark.erased > mark.acknowledged) origins_.note_missed_erase(record, removed);
  remove(record, removed.receiver);
}

bool Marks::resume_trimming(Record& record, std::string_view receiver) {
  const EntityPositions::Marked* const marked = EntityPositions::find(record, receiver);
  if (marked == nullptr) return false;
  const Mark& mark = marked->mark;
  const std::uint64_t before = mark.intact;
  trim(record, trim_limit(record, mark.trim_to, parts_.now_ms()));
  return before < mark.intact && mark.intact < mark.trim_to;
}

// The age of the marks is left to OverdueScan.
std::uint64_t Marks::trim_limit(Record& record, std::uint64_t wanted) {
  return trim_limit(record, wanted, 0);
}

// One mark past its limit costs the others nothing, so all take what the strictest allows.
std::uint64_t Marks::trim_limit(Record& record, std::uint64_t wanted, std::int64_t now_ms) {
  if (wanted == 0) return 0;
  spare_for_oldest(record);
  origins_.save(record);
  std::list<EntityPositions::Marked>& marks = EntityPositions::of(record).marks;
  std::uint64_t allowed = wanted;
  for (const auto& one : marks) allowed = std::min(allowed, one.mark.trim_limit(wanted, now_ms));
  const store::State& state = record.stored.state;
  for (auto& one : marks) {
    const bool erases =
        state.data == nullptr && state.revision == wanted && one.mark.erased < wanted;
    if (erases) one.mark.erased = wanted;
    if (one.mark.note_trim(wanted, allowed) || erases)
      put_row(parts_.table, record, one.mark.row());
  }
  return allowed;
}

void Marks::on_purged(Record& record) {
  origins_.save(record);
  for (auto& [mark, lane] : EntityPositions::of(record).marks) {
    mark = {mark.receiver, mark.number, mark.since_ms, mark.acknowledged};  // an error may quote it
    mark.erased = mark.prior_erase = record.stored.revision;
    lane.reset();
    put_row(parts_.table, record, mark.row());
  }
  trim(record, record.stored.revision);
}

void Marks::trim(Record& record, std::uint64_t revision) {
  store::EntityWrite& write = parts_.table.write(record, 0);
  write.remove_events_to = std::max(write.remove_events_to, revision);
  std::erase_if(write.events, [revision](const auto& one) { return one.revision <= revision; });
}

}  // namespace shardbus::subscription

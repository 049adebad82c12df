#include "runtime/subscriptions/flow.hpp"

#include "runtime/durable/journal_read.hpp"
#include "wire/error_codec.hpp"
#include "wire/text.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::subscription {
namespace {

constexpr std::size_t kLingeringMax = Flow::kLanesMax * 3 / 8;
// A mark stays this long for further events, and its progress is stored half as often.
constexpr Duration kMarkPeriod = milliseconds(1500);

std::shared_ptr<Lane> if_served(const std::weak_ptr<Lane>& weak) {
  std::shared_ptr<Lane> lane = weak.lock();
  return lane != nullptr && lane->record.shard.serves() ? lane : nullptr;
}

// The next read may have about 8 MiB if its sources are like these.
std::size_t sources_like(const std::vector<JournalSlice>& slices) {
  constexpr std::size_t kBytes = std::size_t{8} << 20, kFewest = 4, kMost = 256;
  std::size_t largest = 1;
  for (const JournalSlice& slice : slices) {
    std::size_t bytes = 0;
    for (const store::Event& event : slice.events) bytes += event.data.size();
    largest = std::max(largest, bytes);
  }
  return std::clamp(kBytes / largest, kFewest, kMost);
}

}  // namespace

// Only the first delivery that was not applied matters, because the later ones depend on it.
struct Flow::Round {
  void note(std::size_t index, const ReplyView& reply) {
    const bool is_applied = reply.ok() && reply.payload.empty();
    --unanswered;
    if (is_applied) ++acknowledged;
    if (index >= applied || is_applied) return;
    applied = index;
    reported = reply.ok() ? Cursor::decode(reply.payload) : std::nullopt;
    error = reply.ok() ? Status(Errc::malformed, "the answer is no cursor") : reply.status();
  }

  std::weak_ptr<Flow> flow;
  std::weak_ptr<Lane> lane;
  Plan plan;
  Time began;
  DeliveryWindow::Load size{std::max<std::size_t>(plan.events.size(), 1)};
  std::size_t unanswered = size.events;
  std::size_t acknowledged = 0;
  std::size_t applied = size.events;  // unless one of those is still to fail
  std::optional<Cursor> reported{};
  Status error{};  // counts only if nothing is reported
};

std::size_t Flow::lanes() const {
  return static_cast<std::size_t>(counted_.use_count() - 1);
}

std::size_t Flow::queued() const {
  std::size_t sum = 0;
  for (const auto& [database, queue] : queues_) sum += queue.lanes.size();
  return sum;
}

// Until the node has read the registry under a new lease, this flow may be outdated.
bool Flow::must_wait(const Lane& lane) const {
  const DurableShard& shard = lane.record.shard;
  if (!shard.knows_releases) (void)parts_.entities.table.durable()->check(shard.entities);
  return !shard.knows_releases || (lane.backoff.has_timed_out() && !window_.admits_slow());
}

bool Flow::may_read(std::uint32_t database, const Queue& queue) const {
  return !queue.reading && !queue.lanes.empty() && window_.room() > 0 &&
         !parts_.table.full(database);
}

bool Flow::wants_more() const {
  constexpr std::size_t kQueuedMax = 2048;
  return lanes() + kQueuedMax < kLanesMax && (queued() < kQueuedMax || lanes() >= kLanesMax / 2);
}

Mark& Flow::mark_of(const Lane& lane) const {
  return EntityPositions::find(lane.record, subscription_.receiver)->mark;
}

Time Flow::retry_time(const Failure& failure) const {
  return parts_.link.local_time(failure.retry_ms(parts_.link.store_time(began_)));
}

bool Flow::is_due(const Mark& mark) const {
  return !mark.failure || subscription_.removed ||
         retry_time(*mark.failure) <= parts_.context.app_now();
}

// While sources wait in the store, new ones leave room for them, or they would wait for ever.
void Flow::wake(Record& record, bool was_written) {
  EntityPositions::Marked* const marked = EntityPositions::find(record, subscription_.receiver);
  if (marked == nullptr || suspended_) return;
  const bool is_new = marked->lane == nullptr;
  if (is_new && lanes() >= (was_written ? kLanesMax / 2 : kLanesMax)) return (void)(missed_ = true);
  if (is_new) {
    marked->lane = std::make_shared<Lane>(Lane{
        record, counted_, Progress::presumed(subscription_, marked->mark), parts_.context.now});
    marked->lane->lingers = was_written && parts_.context.config.test == nullptr;
  }
  const LanePtr lane = marked->lane;
  if (was_written && lane->lingers) pacer_.on_written(parts_.context.now);
  if (is_new) return is_due(marked->mark) ? pace(lane) : await_retry(lane);
  if (lane->stage == Lane::Stage::idle) carry_on(lane);
}

void Flow::set_suspended(bool suspended) {
  if (std::exchange(suspended_, suspended) == suspended) return;
  began_ = parts_.context.app_now();
  drop_lanes(false);
  parked_.clear();
}

void Flow::drop_lanes(bool even_sending) {
  for (DurableShard& shard : parts_.table.shards()) {
    if (lanes() == 0) return;
    if (shard.type() != subscription_.source) continue;
    for (const auto& [id, record] : shard.records) {
      const auto* const marked = EntityPositions::find(*record, subscription_.receiver);
      if (marked != nullptr && marked->lane != nullptr &&
          (even_sending || marked->lane->stage != Lane::Stage::sending))
        drop(*marked->lane);
    }
  }
}

void Flow::queue(const LanePtr& lane) {
  if (suspended_) return drop(*lane);
  lane->stage = Lane::Stage::busy;
  queues_[lane->record.shard.database].lanes.push_back(lane);
}

void Flow::pace(const LanePtr& lane) {
  const bool is_short =
      lane->record.committed_revision < mark_of(*lane).acknowledged + lane->progress.limit;
  lane->stage = Lane::Stage::busy;
  if (!is_short || !lane->lingers || lanes() >= kLingeringMax ||
      !pacer_.delay(lane, parts_.context.now))
    queue(lane);
}

// A suspension can last, and the operator sees only the stored marks meanwhile.
void Flow::drop(Lane& lane) {
  if (suspended_ && lane.has_unsaved_progress && lane.record.shard.serves()) save(lane);
  parts_.table.may_evict(lane.record);
  EntityPositions::find(lane.record, subscription_.receiver)->lane.reset();
}

void Flow::step() {
  while (!timers_.empty() && timers_.begin()->first <= parts_.context.now) {
    const auto due = timers_.extract(timers_.begin());
    const LanePtr lane = if_served(due.mapped());
    if (lane != nullptr && lane->wake_at == due.key()) on_timer(lane);
  }
  while (pacer_.next_deadline() <= parts_.context.now) {
    if (const LanePtr lane = if_served(pacer_.take())) queue(lane);
  }
  while (next_due() <= parts_.context.app_now()) {
    if (const LanePtr lane = if_served(parked_.extract(parked_.begin()).mapped())) queue(lane);
  }
  for (const auto& [database, queue] : queues_) {
    if (may_read(database, queue)) read(database);
  }
}

Time Flow::next_deadline() const {
  for (const auto& [database, queue] : queues_) {
    if (may_read(database, queue)) return parts_.context.now;
  }
  return std::min({pacer_.next_deadline(), parts_.context.real_deadline(next_due()),
                   timers_.empty() ? kNever : timers_.begin()->first});
}

void Flow::read(std::uint32_t database) {
  Queue& waiting = queues_[database];
  std::vector<std::pair<std::weak_ptr<Lane>, std::uint64_t>> readers;  // with their revisions
  runtime::JournalRead journals;
  for (std::size_t left = window_.room();
       left > 0 && !waiting.lanes.empty() && readers.size() < sources_per_read_;
       waiting.lanes.pop_front()) {
    const LanePtr lane = if_served(waiting.lanes.front());
    if (lane == nullptr) continue;
    Record& record = lane->record;
    if (must_wait(*lane)) {
      sleep(lane, milliseconds(lane->backoff.has_timed_out() ? 500 : 20));
    } else if (subscription_.removed) {
      marks_.abandon(record, subscription_);
    } else if (record.shard.database != database) {
      queue(lane);
    } else {
      if (std::exchange(mark_of(*lane).number, subscription_.number) != subscription_.number)
        save(*lane);  // see Unlisted
      Progress& progress = lane->progress;
      if (std::exchange(lane->epoch, record.shard.epoch) != record.shard.epoch)
        progress.forget_reads();
      progress.limit = std::min(progress.limit, static_cast<std::uint32_t>(window_.size()));
      JournalRange range = next_range(progress, record.committed_revision);
      range.entity = {record.shard.type(), record.id, record.shard.number};
      readers.emplace_back(lane, record.committed_revision);
      left -= std::clamp<std::size_t>(range.highest - std::min(range.lowest, range.highest), 1,
                                      std::min<std::size_t>(left, progress.limit));
      journals.add(std::move(range), record.tail.get());
    }
  }
  if (readers.empty()) return;
  waiting.reading = true;
  ++open_;
  auto done = [this, alive = weak_from_this(), database,
               readers = std::move(readers)](Result<std::vector<JournalSlice>> slices) {
    if (alive.expired()) return;
    queues_[database].reading = false;
    --open_;
    sources_per_read_ = slices ? sources_like(*slices) : 1;
    if (!slices)
      parts_.context.listener->log(LogLevel::warn, "subscription.stalled",
                                   subscription_.label() + " error=" + slices.error().message());
    for (std::size_t i = 0; i < readers.size(); ++i) {
      const LanePtr lane = if_served(readers[i].first);
      if (lane == nullptr) continue;
      slices ? on_slice(lane, readers[i].second, std::move(slices->at(i))) : back_off(lane);
    }
  };
  std::move(journals).send(parts_.link, database, std::move(done));
}

// A move to another database changes the epoch, and may have emptied the one that was read.
void Flow::on_slice(const LanePtr& lane, std::uint64_t committed, JournalSlice slice) {
  DurableShard& shard = lane->record.shard;
  if (shard.epoch != lane->epoch) return queue(lane);
  marks_.origins().inherit(lane->record, subscription_);
  const Source source{subscription_, mark_of(*lane), committed,
                      Origins::find(lane->record, subscription_)};
  Plan plan = plan_delivery(source, lane->progress, std::move(slice));
  if (plan.origin) marks_.origins().set(lane->record, subscription_, *plan.origin);
  if (!plan.needs_lease_check) return act(lane, committed, std::move(plan));
  std::size_t bytes = 0;
  for (const store::Event& event : plan.events) bytes += sizeof event + event.data.size();
  const std::size_t items = plan.events.size();
  ++open_;
  window_.take({items});
  auto checked = [this, alive = weak_from_this(), weak = std::weak_ptr(lane), committed, items,
                  plan = std::move(plan)](bool leased) mutable {
    if (alive.expired()) return;
    --open_;
    window_.release({items});
    if (const LanePtr same = if_served(weak)) {
      leased && same->record.shard.epoch == same->epoch ? act(same, committed, std::move(plan))
                                                        : queue(same);
    }
  };
  parts_.table.check_lease(shard, bytes, std::move(checked));
}

void Flow::act(const LanePtr& lane, std::uint64_t committed, Plan plan) {
  if (plan.kind == Plan::Kind::read) return queue(lane);
  if (plan.kind == Plan::Kind::park) return park(lane, plan.revision, plan.notice, plan.error);
  if (plan.kind != Plan::Kind::rest) return send(lane, std::move(plan));
  on_progress(*lane, committed, 0);
  carry_on(lane);
}

void Flow::send(const LanePtr& lane, Plan plan) {
  const std::string source = lane->record.id;
  const std::string receiver = subscription_.receiver_of(source);
  const std::string name = cursor_name(subscription_.source, source);
  const auto tag = wire::EntityTag::of(subscription_.source, source);
  const store::Timeline timeline = lane->record.shard.timeline;
  const std::uint32_t deaths = mark_of(*lane).failure.value_or(Failure()).deaths.count;
  const milliseconds timeout = lane->backoff.timeout(kDefaultAskTimeout);
  const bool probes = plan.kind == Plan::Kind::probe;
  Delivery delivery{
      probes ? Delivery::Kind::probe : Delivery::Kind::advance, name, {}, lane->progress.cursor};
  const auto round =
      std::make_shared<Round>(Round{weak_from_this(), lane, std::move(plan), parts_.context.now});
  lane->stage = Lane::Stage::sending;
  Plan& sent = round->plan;
  for (const store::Event& event : sent.events) round->size.bytes += event.data.size();
  round->size.is_slow = lane->backoff.has_timed_out();
  window_.take(round->size);
  ++open_;
  for (std::size_t i = 0; i < round->size.events; ++i) {
    delivery.from = std::exchange(delivery.to, sent.after(i + 1));
    std::string_view method = kControlMethod;
    std::string payload;
    if (!sent.events.empty()) {
      method = subscription_.spec.method;
      payload = packed_event(sent.events[i], source, tag);
    } else if (!sent.notice.empty() && !subscription_.spec.on_notice.empty()) {
      method = subscription_.spec.on_notice;
      payload = packed_notice(sent.notice, source, sent.to.at.revision);
    }
    auto answered = [round, i](const ReplyView& reply) {
      round->note(i, reply);
      if (const auto flow = round->flow.lock()) flow->on_answer(*round);
    };
    parts_.ask(
        {subscription_.receiver, receiver, method, payload, delivery.headers(timeline, deaths)},
        timeout, std::move(answered));
  }
}

// The events behind one that has killed its worker may wait for the next worker, so that round
// counts as over at once.
void Flow::on_answer(Round& round) {
  if (round.unanswered == 0) {
    --open_;
    window_.release(round.size);
  } else if (round.acknowledged < round.applied || round.error.cause() != wire::kCauseWorkerDied) {
    return;
  }
  if (const LanePtr lane = if_served(std::exchange(round.lane, {}))) on_round(lane, round);
}

// Short rounds keep a slow receiver's mailbox open to its other callers.
void Flow::on_round(const LanePtr& lane, const Round& round) {
  constexpr Duration kQuick = milliseconds(500);
  lane->stage = Lane::Stage::busy;
  Progress& progress = lane->progress;
  if (round.applied > 0) {
    const bool quick = parts_.context.now - round.began < kQuick;
    if (quick) lane->backoff.on_quick_answer();
    window_.on_applied(quick);
    if (!quick || round.applied == progress.limit)
      progress.limit = std::clamp(quick ? progress.limit * 2 : progress.limit / 2, 1U, kRoundMax);
    progress.confirm(round.plan.after(round.applied));
    // A loss is accepted before a replay, which then still needs the mark and the events.
    const bool awaits_replay = progress.cursor.generation < subscription_.generation;
    on_progress(*lane, awaits_replay ? 0 : progress.cursor.at.revision, progress.cursor.at.time_ms);
  }
  if (round.applied == round.size.events) return carry_on(lane);
  if (!round.reported) return on_error(lane, round);
  progress.confirm(*round.reported);
  // Later events of the round may have moved that cursor. Another such round would outdate its own
  // report too, and so would never be acknowledged.
  if (round.applied + 1 < round.size.events) progress.limit = 1;
  Mark& mark = mark_of(*lane);
  mark.acknowledged = std::min(mark.acknowledged, progress.cursor.at.revision);
  queue(lane);
}

void Flow::on_progress(Lane& lane, std::uint64_t revision, std::int64_t time_ms) {
  Mark& mark = mark_of(lane);
  const bool is_urgent = suspended_ || mark.failure || revision < mark.acknowledged;
  lane.backoff.on_progress();
  lane.delivered = mark.acknowledged = revision;
  Origins::note_delivered(lane.record, subscription_, revision);
  mark.since_ms = std::max(mark.since_ms, time_ms);
  mark.failure.reset();
  const bool stays = lane.lingers || revision < lane.record.stored.revision;
  lane.has_unsaved_progress = true;
  if (is_urgent || (stays && lane.saved + 2 * kMarkPeriod <= parts_.context.now)) save(lane);
}

void Flow::save(Lane& lane) {
  lane.saved = parts_.context.now;
  lane.has_unsaved_progress = false;
  marks_.save(lane.record, mark_of(lane));
}

void Flow::on_error(const LanePtr& lane, const Round& round) {
  const Status& error = round.error;
  lane->progress.limit = 1;
  if (error.code() == Errc::timeout || error.code() == Errc::expired) lane->backoff.on_timeout();
  const bool passes = (runtime::is_passing(error.code()) || error.code() == Errc::no_such_type) &&
                      error.cause() != wire::kCauseWorkerDied;
  if (passes && !lane->backoff.is_exhausted()) return back_off(lane);
  park(lane, round.plan.revision + round.applied, round.plan.notice, error);
}

void Flow::sleep(const LanePtr& lane, Duration time) {
  lane->stage = Lane::Stage::backing_off;
  lane->wake_at = parts_.context.now + time;
  timers_.emplace(lane->wake_at, lane);
}

void Flow::park(const LanePtr& lane, std::uint64_t revision, std::string_view notice,
                const Status& error) {
  constexpr std::size_t kErrorBytesMax = 400;
  Mark& mark = mark_of(*lane);
  if (!mark.failure || mark.failure->revision != revision || mark.failure->notice != notice)
    mark.failure = Failure{revision, std::string(notice)};
  // A sweep has the mark forget how far the receiver is.
  const Progress& progress = lane->progress;
  const bool starts_again = notice == "changed" || notice == "replayed";
  if (!starts_again && progress.confirmed) {
    mark.acknowledged = std::min(progress.cursor.at.revision, lane->record.committed_revision);
    Origins::note_delivered(lane->record, subscription_, mark.acknowledged);
  }
  Failure& failure = *mark.failure;
  failure.generation = subscription_.generation;
  std::string scratch;
  failure.error = wire::clean_text(error.message().substr(0, kErrorBytesMax), scratch);
  if (error.cause() == wire::kCauseWorkerDied) {
    failure.deaths.add(wire::lost_session(ReplyView::of(error)), parts_.context.worker_returns);
  } else {
    failure.deaths = {};
  }
  // From its third attempt, it runs apart from the other suspects.
  if (failure.deaths.count == 1 || failure.deaths.count == 2)
    failure.error = "its worker has died, perhaps of another event; wait for the next attempts";
  failure.time_ms = std::max<std::int64_t>(parts_.now_ms(), 1);
  if (std::has_single_bit(++failure.attempts)) {
    parts_.context.listener->log(LogLevel::warn, "subscription.parked",
                                 subscription_.label() + " id=" + lane->record.id + " revision=" +
                                     std::to_string(revision) + " error=" + failure.error);
  }
  marks_.save(lane->record, mark);
  lane->progress.limit = 1;
  await_retry(lane);
}

// BacklogScan finds those that are too many to keep.
void Flow::await_retry(const LanePtr& lane) {
  if (parked_.size() >= kParkedMax) return drop(*lane);
  parked_.emplace(retry_time(mark_of(*lane).failure.value()), lane);
}

// The mark stays while the source has an event that is not committed yet.
void Flow::carry_on(const LanePtr& lane) {
  if (lane->delivered < lane->record.committed_revision) return pace(lane);
  lane->stage = Lane::Stage::idle;
  if (lane->wake_at != kNever || lane->delivered < lane->record.stored.revision) return;
  const bool lingers = lane->lingers && lanes() < kLingeringMax;
  lane->wake_at = parts_.context.now + (lingers ? kMarkPeriod : Duration());
  timers_.emplace(lane->wake_at, lane);
}

void Flow::on_timer(const LanePtr& lane) {
  lane->wake_at = kNever;
  if (lane->stage == Lane::Stage::backing_off) return queue(lane);
  if (lane->stage == Lane::Stage::idle && lane->delivered == lane->record.stored.revision)
    marks_.remove(lane->record, subscription_.receiver);
}

}  // namespace shardbus::subscription

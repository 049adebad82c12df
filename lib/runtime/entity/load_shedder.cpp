#include "runtime/entity/load_shedder.hpp"

#include "wire/calls_codec.hpp"

namespace shardbus::runtime {

namespace {

constexpr Duration kWayBack = milliseconds(25);  // and the wait among the calls sent ahead

bool may_refuse(const wire::Message& message, const LetterTraits& traits) {
  return message.kind == wire::Kind::ask && !traits.outbox &&
         traits.access != MethodAccess::reentrant && !message.method.starts_with('$');
}

// A coalesced read need not wait for all that is queued before it.
bool may_shed(const wire::Message& message, const LetterTraits& traits) {
  return may_refuse(message, traits) && !traits.coalesce;
}

// Whether it lacks something other than capacity.
bool is_stalled(const Work& work, Time now) {
  const Pause pause = work.shard->pause;
  return (pause != Pause::none && pause != Pause::no_credit) || work.shard->draining() ||
         work.hints.waits != Work::Hints::Waits::no || work.state.restart_at() > now;
}

LoadShedder::Refusal shed(const EntityShard& shard, MethodLoad& method, bool own_mailbox,
                          Duration timeout, Duration retry_after) {
  ++method.refusals;
  const auto retry = std::chrono::ceil<milliseconds>(retry_after);
  return {(own_mailbox ? "this entity of " : "the type ") + shard.kind.info->name +
              " has more calls than it can answer within " +
              std::to_string(timeout / milliseconds(1)) + " ms; try again in " +
              std::to_string(retry.count()) + " ms",
          wire::pack_retry_after(retry)};
}

}  // namespace

LoadShedder::Key LoadShedder::key_of(EntityShard& shard, std::string_view method) {
  return {shard.kind.info->index, shard.database, shard.backend->queue_of(shard, method)};
}

LoadShedder::HostQueue* LoadShedder::find(EntityShard& shard, std::string_view method) {
  const auto found = queues_.empty() ? queues_.end() : queues_.find(key_of(shard, method));
  return found == queues_.end() ? nullptr : &found->second;
}

void LoadShedder::survey() {
  for (EntityKind& kind : table_.kinds()) kind.congested = false;
  for (auto& [key, queue] : queues_) {
    queue.entities = 0;
    queue.last_deadline = {};
  }
  for (const std::unique_ptr<Work>& work : table_.works()) {
    if (work->cell != nullptr && work->hints.last_ask != 0) survey(*work);
  }
  std::erase_if(queues_, [](const auto& one) { return one.second.entities == 0; });
}

void LoadShedder::survey(Work& work) {
  constexpr Duration kWorthMeasuring = milliseconds(20);
  if (is_stalled(work, context_.now) || (work.mailbox.empty() && work.turns.empty()))
    return work.meter.reset();
  EntityShard& shard = *work.shard;
  const Letter* const first = work.first_unstarted();
  // A mailbox that is empty only thanks to refusals is still overloaded.
  if (first == nullptr && work.meter != nullptr && !work.meter->is_refusing(context_.now))
    work.meter.reset();
  shard.kind.congested |= work.meter != nullptr;
  if (first == nullptr || first->sequence > work.hints.last_ask) return;
  const bool stands = context_.now - first->queued >= kWorthMeasuring;
  if (stands && work.meter == nullptr)
    work.meter = std::make_unique<core::QueueMeter>(first->queued);
  shard.kind.congested |= stands;
  if (!work.turns.empty() && work.turns.front()->started()) return;
  const Key key = key_of(shard, first->message().method);
  if (!stands && !queues_.contains(key)) return;
  HostQueue& queue =
      queues_.try_emplace(key, HostQueue{core::QueueMeter(context_.now)}).first->second;
  ++queue.entities;
  queue.last_deadline = std::max(queue.last_deadline, work.hints.last_deadline);
  shard.kind.congested = true;
}

void LoadShedder::on_served(Work& work, const Letter& letter, bool waited) {
  if (work.meter != nullptr) work.meter->on_served(context_.recent());
  if (letter.sequence > work.hints.last_ask) return;
  HostQueue* const queue = find(*work.shard, letter.message().method);
  if (queue == nullptr) return;
  queue->turns_per_call += ((waited ? 1.0 : 0.0) - queue->turns_per_call) / 64;
  if (!waited) return;
  queue->meter.on_served(context_.recent());
  if (work.mailbox.empty() && queue->entities > 0) --queue->entities;
}

Duration LoadShedder::service_time(const EntityShard& shard, const MethodLoad& method) {
  const Duration handler = method.elapsed.mean();
  if (shard.kind.durable == nullptr) return handler;
  return handler + dispatcher_.commit_window(shard.database).latency();
}

std::optional<LoadShedder::Refusal> LoadShedder::judge_arrival(EntityShard& shard,
                                                               const wire::Message& message,
                                                               const LetterTraits& traits,
                                                               Time deadline) {
  const Time now = context_.recent();
  if (!may_shed(message, traits) || deadline == kNever || deadline <= now) return std::nullopt;
  MethodLoad& method = shard.kind.methods.of(message.method);
  const Cell* const cell = shard.cells.find(message.id);
  const Work* const work = cell == nullptr ? nullptr : cell->work;
  const double queued = work == nullptr ? 0 : work->mailbox.size();
  core::QueueMeter::Ask ask{deadline - now, service_time(shard, method), queued + 1};
  if (queued > 0 && work->meter != nullptr) {
    if (const auto retry = work->meter->refusal(now, ask))
      return shed(shard, method, true, ask.timeout, *retry);
  }
  HostQueue* const queue = traits.chained ? nullptr : find(shard, message.method);
  if (queue == nullptr) return std::nullopt;
  // Entities take turns, so each earlier turn of this one costs a whole round.
  ask.ahead = queue->entities * (1 + queued * queue->turns_per_call);
  if (const auto retry = queue->meter.refusal(now, ask))
    return shed(shard, method, false, ask.timeout, *retry);
  if (work == nullptr) ++queue->entities;
  return std::nullopt;
}

std::optional<LoadShedder::Refusal> LoadShedder::judge_head(Work& work, Letter& letter,
                                                            Duration delay) {
  const Time now = context_.recent();
  const Time deadline = letter.kept.deadline();
  if (work.meter == nullptr || deadline - now >= now - letter.queued || letter.expired(now) ||
      !may_shed(letter.message(), letter.traits))
    return std::nullopt;
  const HostQueue* const queue = find(*work.shard, letter.message().method);
  // Behind a single long handler, nothing shows that the queue is overloaded.
  if ((queue == nullptr ? *work.meter : queue->meter).pace() == Duration::zero())
    return std::nullopt;
  const Time last = std::max(work.hints.last_deadline, queue ? queue->last_deadline : Time{});
  const Duration service = service_time(*work.shard, letter.method()) + kWayBack + delay;
  if (!core::HeadOfQueue{now - letter.queued, deadline - now, service, last - now}.should_skip())
    return std::nullopt;
  const Duration timeout = deadline - letter.queued;
  return shed(*work.shard, letter.method(), queue == nullptr, timeout, timeout / 2);
}

Letters LoadShedder::take_hopeless(Work& work, Duration delay) {
  constexpr Duration kPausePerLetter = std::chrono::microseconds(5);  // bounds the cost of searches
  const Time now = context_.recent();
  if (work.meter == nullptr || now < work.hints.search_due || work.mailbox.empty() ||
      work.mailbox.front()->sequence > work.hints.last_ask)
    return {};
  const Duration pause = kPausePerLetter * work.mailbox.size();
  work.hints.search_due = now + pause;
  const Duration pace = work.meter->pace();
  const bool refusing = work.meter->is_refusing(now);
  Duration wait{};
  bool behind_write = false;
  return work.mailbox.take_if([&](const Letter& letter) {
    if (letter.expired(now)) return false;
    const Duration own_wait = behind_write || !letter.traits.coalesce ? wait : Duration{};
    const bool hopeless =
        may_refuse(letter.message(), letter.traits) && letter.kept.deadline() != kNever &&
        core::WithinQueue{now - letter.queued, letter.kept.deadline() - now, own_wait, refusing}
            .is_hopeless(kWayBack + delay + pause);
    if (hopeless) return true;
    wait += pace;
    behind_write |= letter.traits.access == MethodAccess::exclusive;
    return false;
  });
}

LoadShedder::Refusal LoadShedder::refusal_of_hopeless(const Work& work, Letter& letter) {
  const Duration timeout = letter.kept.deadline() - letter.queued;
  return shed(*work.shard, letter.method(), true, timeout, timeout / 2);
}

}  // namespace shardbus::runtime

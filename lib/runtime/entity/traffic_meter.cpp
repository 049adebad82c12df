#include "runtime/entity/traffic_meter.hpp"

#include <map>

#include "core/traffic/remedy.hpp"

namespace shardbus::runtime {

namespace {

constexpr Duration kSamplingSlice = milliseconds(100);
constexpr Duration kPastSeconds = std::chrono::seconds(4);
// Gives over 20,000 samples in a busy window, for a standard error of at most a third of a point.
constexpr std::uint32_t kKeySamplesPerDoubling = 256;
constexpr std::size_t kKeysKeptPerSecond = 128;
constexpr std::uint64_t kAlwaysInspected = 16;
constexpr std::uint64_t kTimedAsksPerSecond = 256;
constexpr std::uint64_t kTimedAtLeastOneIn = 64;

bool only_reads(const EntityKind& kind, const wire::Message& message) {
  if (message.kind != wire::Kind::ask) return false;
  for (const MethodOptions& method : kind.behaviour.methods) {
    if (method.name == message.method && method.access == MethodAccess::read_only) return true;
  }
  return core::is_named_as_read(message.method);
}

[[gnu::noinline]] void inspect(core::KeyCount& key, const EntityKind& kind,
                               const wire::Message& message) {
  key.inspect(message.method, only_reads(kind, message));
}

}  // namespace

TrafficMeter::TrafficMeter(DataContext& context, EntityTable& table, AskTable& asks)
    : context_(context),
      table_(table),
      asks_(asks),
      sampler_(kKeySamplesPerDoubling),
      sketch_(context.config.id_secret) {}

[[gnu::noinline]] void TrafficMeter::start_slice(Time now) {
  next_slice_ = now - now.time_since_epoch() % kSamplingSlice + kSamplingSlice;
  sampler_.restart();
  const Time second = std::chrono::floor<std::chrono::seconds>(now);
  if (second == second_) return;
  if (!touched_.empty()) close_second();
  if (second > second_ + std::chrono::seconds(1)) last_second_ = {};
  estimated_this_second_ = 0;
  second_ = second;
  samples_this_second_ = 0;
  for (EntityKind& kind : table_.kinds()) kind.timings.restart();
  while (!past_.empty() && past_.front().start < second - kPastSeconds) past_.pop_front();
}

void TrafficMeter::close_second() {
  Second& closed = past_.emplace_back(Second{second_, {}, sketch_.top(kKeysKeptPerSecond)});
  sketch_.clear();
  last_second_ = {0, touched_.size()};
  for (EntityShard* const shard : touched_) {
    last_second_.messages += shard->load.this_second;
    shard->load.last_second = shard->load.this_second;
    shard->load.before += shard->load.this_second;
    closed.shards.emplace_back(shard, std::exchange(shard->load.this_second, 0));
  }
  touched_.clear();
}

[[gnu::noinline]] void TrafficMeter::touch(EntityShard& shard) {
  touched_.push_back(&shard);
  choose_timed_share(shard.load);
}

// A shard gets its part of the node's samples, or an equal part if that is more. Otherwise a quiet
// shard beside a flood would have none.
void TrafficMeter::choose_timed_share(ShardMeters& load) const {
  const std::uint64_t of_node = std::max(last_second_.messages, estimated_this_second_);
  const std::uint64_t if_all_alike = std::max(load.last_second, load.this_second) *
                                     std::max<std::uint64_t>(last_second_.shards, touched_.size());
  const std::uint64_t one_in = 1 + std::min(of_node, if_all_alike) / (kTimedAsksPerSecond + 1);
  load.timed_up_to = static_cast<std::uint32_t>(UINT32_MAX / std::min(one_in, kTimedAtLeastOneIn));
}

[[gnu::noinline]] void TrafficMeter::time_ask(EntityShard& shard, const wire::Message& message,
                                              Time deadline) {
  const std::uint32_t weight = UINT32_MAX / shard.load.timed_up_to;
  estimated_this_second_ += weight;
  choose_timed_share(shard.load);
  // A watch waits on purpose, and no caller waits for the message of an outbox.
  if (message.kind != wire::Kind::ask || message.method.starts_with('$')) return;
  if (!message.headers.empty() && traits_of(shard.kind, message).outbox) return;
  const wire::Correlation& caller = message.correlation;
  asks_.timer().start(
      {caller.node.value, caller.slot, arrival_of(caller), deadline, &shard.load.latency, weight});
}

// Behind a slow inline handler, the queue is in the socket.
Time TrafficMeter::arrival_of(const wire::Correlation& caller) const {
  if (context_.in_user_code) return context_.recent();
  if (context_.frame_age.count() > 0 && caller.node == context_.self()) {
    const Asks::Ask* const own = asks_.slots().find(caller.slot);
    if (own == nullptr || own->origin.session == 0) return context_.now;  // it came in no frame
  }
  return context_.now - context_.frame_age;
}

std::vector<ShardLatency> TrafficMeter::latencies() {
  asks_.timer().advance(context_.now);
  std::vector<ShardLatency> all;
  for (const EntityShard* const shard : table_.shards()) {
    if (shard->load.latency.buckets() > 0) all.push_back({shard, shard->load.latency.summary()});
  }
  std::ranges::stable_sort(all, std::greater{}, [](const auto& one) { return one.asks.p99_us; });
  return all;
}

[[gnu::noinline]] void TrafficMeter::sample(const EntityShard& shard,
                                            const wire::Message& message) {
  core::KeyCount* const key = sketch_.add(shard.key(), message.id, sampler_.take());
  if (key == nullptr) return;
  // Inspecting costs more than counting, which does not matter for few messages or slow handlers.
  if (sampler_.one_in_eight() || ++samples_this_second_ <= kAlwaysInspected ||
      shard.load.typical_handler_seconds > 1e-3)
    inspect(*key, shard.kind, message);
}

void TrafficMeter::time(EntityShard& shard, const wire::Message& message, Timing timing) {
  const auto [weight, queued, started, reported] = timing;
  const Duration waited = std::max(started - queued, Duration{});
  const Duration ran = std::max(context_.exact_time() - started, Duration{});
  shard.kind.totals.wait.add(waited, weight);
  shard.kind.totals.handler.add(ran, weight);
  const double seconds = std::chrono::duration<double>(ran).count();
  MethodLoad& method = shard.kind.methods.of(message.method);
  method.calls += weight;
  method.wait_seconds += std::chrono::duration<double>(waited).count() * weight;
  if (!reported) {
    method.times.on_ended(ran);
    method.slot_seconds += seconds * weight;
  }
  // A faster handler makes no difference to a remedy.
  if (seconds > 1e-4) sketch_.add_handler_time(shard.key(), message.id, seconds);
  ShardMeters& load = shard.load;
  load.typical_handler_seconds +=
      (seconds - load.typical_handler_seconds) / (load.handler_seconds > 0 ? 8 : 1);
  load.handler_seconds += seconds * weight;
  load.wait_seconds += std::chrono::duration<double>(waited).count() * weight;
}

RecentTraffic TrafficMeter::recent(std::size_t keys) {
  advance();
  std::map<std::uint64_t, RecentTraffic::Shard> shards;
  const auto entry = [&](const EntityShard* shard) -> RecentTraffic::Shard& {
    return shards.try_emplace(shard->key(), RecentTraffic::Shard{shard}).first->second;
  };
  std::vector<core::KeyCount> counts = sketch_.top(kKeysKeptPerSecond);
  for (const EntityShard* const shard : touched_) entry(shard).messages += shard->load.this_second;
  for (const Second& second : past_) {
    for (const auto& [shard, messages] : second.shards) entry(shard).messages += messages;
    counts.insert(counts.end(), second.keys.begin(), second.keys.end());
  }
  for (const std::unique_ptr<Work>& work : table_.works()) {
    const std::size_t queued = work->cell == nullptr ? 0 : work->mailbox.size() + work->pipelined();
    if (queued > 0) entry(work->shard).queued += queued;
  }
  RecentTraffic out;
  // Also on a node that is younger, or its messages would weigh more than those of the others.
  out.window = context_.now - second_ + kPastSeconds;
  for (const auto& one : shards) out.shards.push_back(one.second);
  std::ranges::stable_sort(out.shards, std::greater{}, &RecentTraffic::Shard::messages);
  for (core::KeyCount& count : core::merge_counts(counts, keys))
    out.keys.push_back({&table_.shard(count.shard), std::move(count)});
  return out;
}

}  // namespace shardbus::runtime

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

TrafficMeter::TrafficMeter(DataContext& context, EntityTable& table)
    : context_(context),
      table_(table),
      sampler_(kKeySamplesPerDoubling),
      sketch_(context.config.id_secret) {}

[[gnu::noinline]] void TrafficMeter::start_slice(Time now) {
  next_slice_ = now - now.time_since_epoch() % kSamplingSlice + kSamplingSlice;
  sampler_.restart();
  const Time second = std::chrono::floor<std::chrono::seconds>(now);
  if (second == second_) return;
  if (!touched_.empty()) close_second();
  second_ = second;
  samples_this_second_ = 0;
  for (EntityKind& kind : table_.kinds()) kind.timings.restart();
  while (!past_.empty() && past_.front().start < second - kPastSeconds) past_.pop_front();
}

void TrafficMeter::close_second() {
  Second& closed = past_.emplace_back(Second{second_, {}, sketch_.top(kKeysKeptPerSecond)});
  sketch_.clear();
  for (EntityShard* const shard : touched_) {
    shard->load.before += shard->load.this_second;
    closed.shards.emplace_back(shard, std::exchange(shard->load.this_second, 0));
  }
  touched_.clear();
}

[[gnu::noinline]] void TrafficMeter::touch(EntityShard& shard) {
  touched_.push_back(&shard);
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

void TrafficMeter::time(EntityShard& shard, std::string_view id, std::uint32_t weight, Time queued,
                        Time started) {
  const Duration waited = std::max(started - queued, Duration{});
  const Duration ran = std::max(context_.exact_time() - started, Duration{});
  shard.kind.totals.wait.add(waited, weight);
  shard.kind.totals.handler.add(ran, weight);
  const double seconds = std::chrono::duration<double>(ran).count();
  // A faster handler makes no difference to a remedy.
  if (seconds > 1e-4) sketch_.add_handler_time(shard.key(), id, seconds);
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

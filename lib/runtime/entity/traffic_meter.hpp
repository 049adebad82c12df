// Measures the messages that reach this node's entities: exact counts for each shard, and samples
// of keys and latencies.
#pragma once

#include <deque>
#include <utility>
#include <vector>

#include "core/traffic/key_sketch.hpp"
#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// The last four to five seconds. The pointers are valid as long as the entity table.
struct RecentTraffic {
  struct Shard {
    const EntityShard* shard = nullptr;
    std::uint64_t messages = 0;
    std::uint64_t queued = 0;
  };
  struct Key {
    const EntityShard* shard = nullptr;
    core::KeyCount count;
  };

  Duration window{};
  std::vector<Shard> shards;  // all that are not idle, busiest first
  std::vector<Key> keys;      // busiest first
};

struct ShardLatency {
  const EntityShard* shard = nullptr;
  core::RecentLatency::Summary asks;
};

class TrafficMeter {
 public:
  TrafficMeter(DataContext& context, EntityTable& table, AskTable& asks);

  void count(EntityShard& shard, const wire::Message& message, Time deadline) {
    advance();
    if (shard.load.this_second++ == 0) [[unlikely]]
      touch(shard);
    if (sampler_.due()) [[unlikely]]
      sample(shard, message);
    draw_ *= 0x2c9277b5U;  // a multiplicative generator, of which the high bits decide
    if (draw_ <= shard.load.timed_up_to) [[unlikely]]
      time_ask(shard, message, deadline);
  }
  // For a sample of EntityKind::timings. The handler has just ended.
  struct Timing {
    std::uint32_t weight = 0;
    Time queued{}, started{};
    bool reported = false;  // its host gives the exact time of every call
  };
  void time(EntityShard& shard, const wire::Message& message, Timing timing);

  [[nodiscard]] RecentTraffic recent(std::size_t keys);
  // Of the shards here that have answered asks in the last 45 to 60 s; the highest P99 first.
  [[nodiscard]] std::vector<ShardLatency> latencies();

 private:
  struct Second {
    Time start{};
    std::vector<std::pair<EntityShard*, std::uint64_t>> shards{};
    std::vector<core::KeyCount> keys{};
  };

  void advance() {
    if (context_.now >= next_slice_) [[unlikely]]
      start_slice(context_.now);
  }
  void start_slice(Time now);
  void close_second();
  void touch(EntityShard& shard);
  void sample(const EntityShard& shard, const wire::Message& message);
  void time_ask(EntityShard& shard, const wire::Message& message, Time deadline);
  void choose_timed_share(ShardMeters& load) const;
  [[nodiscard]] Time arrival_of(const wire::Correlation& caller) const;

  DataContext& context_;
  EntityTable& table_;
  AskTable& asks_;
  std::uint32_t draw_ = 1;
  struct Flow {
    std::uint64_t messages = 0;
    std::uint64_t shards = 0;
  } last_second_;
  std::uint64_t estimated_this_second_ = 0;  // messages
  core::Sampler sampler_;
  core::KeySketch sketch_;
  Time next_slice_{};
  Time second_{};  // the start of the current one
  std::uint64_t samples_this_second_ = 0;
  std::vector<EntityShard*> touched_;
  std::deque<Second> past_;
};

}  // namespace shardbus::runtime

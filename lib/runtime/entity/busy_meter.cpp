#include "runtime/entity/busy_meter.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

#include "base/hash.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kBusySpanMin = milliseconds(300);
constexpr Duration kBusySpanMax = std::chrono::seconds(5);
// A shard with this part of its type's time had enough samples of its own.
constexpr double kWellSampled = 0.25;

}  // namespace

std::optional<BusyReport> BusyMeter::take(Time now) {
  const Duration span = taken_ == kNever ? Duration::max() : now - taken_;
  if (span < kBusySpanMin) return std::nullopt;
  taken_ = now;
  std::vector<Used> all;
  for (const EntityKind& kind : table_.kinds()) {
    std::vector<Used> shards = used_by(kind);
    even_out(shards);
    all.insert(all.end(), shards.begin(), shards.end());
  }
  if (span > kBusySpanMax) return std::nullopt;
  const double micros_per_second = 1e6 / std::chrono::duration<double>(span).count();
  std::ranges::stable_sort(all, std::greater{}, &Used::seconds);
  BusyReport report;
  std::map<std::string_view, std::vector<ShardBusy>> types;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const auto micros = static_cast<std::uint64_t>(
        std::llround(std::min<double>(all[i].seconds * micros_per_second, kBusyMicrosMax)));
    if (i >= kBusyShardsMax) {
      report.unlisted = std::min(report.unlisted + micros, kBusyMicrosMax);
    } else if (micros > 0) {
      types[all[i].shard->kind.info->name].push_back({all[i].shard->id.value, micros});
    }
  }
  for (auto& [name, shards] : types) report.types.push_back({std::string(name), std::move(shards)});
  return report;
}

std::vector<BusyMeter::Used> BusyMeter::used_by(const EntityKind& kind) {
  std::vector<Used> used;
  for (const std::unique_ptr<EntityShard>& shard : kind.shards) {
    if (shard == nullptr) continue;
    const Totals now{shard->load.handler_seconds, shard->load.messages()};
    const Totals then = std::exchange(seen_[shard->key()], now);
    if (now.seconds <= then.seconds && now.messages <= then.messages) continue;
    used.push_back({shard.get(), now.seconds - then.seconds, now.messages - then.messages});
  }
  return used;
}

// A few hundred handlers are timed in a second. That gives their sum, but would make most of many
// shards look idle and some heavy. Messages are counted exactly, so the sum is shared out by them.
void BusyMeter::even_out(std::vector<Used>& shards) {
  double total = 0;
  double messages = 0;
  for (const Used& one : shards) {
    total += one.seconds;
    messages += static_cast<double>(one.messages);
  }
  const auto guess = [&](const Used& one) {
    const double typical = one.shard->load.typical_handler_seconds;
    return static_cast<double>(one.messages) * (typical > 0 ? typical : total / messages);
  };
  const auto sparse = [&](const Used& one) {
    return one.messages > 0 && one.seconds < kWellSampled * total;
  };
  double measured = 0;
  double guessed = 0;
  for (const Used& one : shards) {
    if (!sparse(one)) continue;
    measured += one.seconds;
    guessed += guess(one);
  }
  for (Used& one : shards) {
    if (sparse(one)) one.seconds = guess(one) * measured / guessed;
  }
}

void name_heaviest_keys(TrafficMeter& traffic, BusyReport& report) {
  constexpr std::size_t kKeysConsidered = 256;
  if (report.types.empty()) return;
  const RecentTraffic recent = traffic.recent(kKeysConsidered);
  using Tags = std::map<std::string_view, std::uint64_t>;
  std::map<std::uint64_t, Tags> by_shard;
  for (const RecentTraffic::Key& key : recent.keys)
    by_shard[key.shard->key()][hash_tag(key.count.id)] += key.count.messages;
  for (const RecentTraffic::Shard& one : recent.shards) {
    const auto tags = by_shard.find(one.shard->key());
    if (tags == by_shard.end() || one.messages == 0) continue;
    const auto type = std::ranges::find(report.types, one.shard->kind.info->name, &TypeBusy::type);
    if (type == report.types.end()) continue;
    const auto line = std::ranges::find(type->shards, one.shard->id.value, &ShardBusy::shard);
    if (line == type->shards.end()) continue;
    const auto top = std::ranges::max_element(tags->second, {}, &Tags::value_type::second);
    line->key = top->first;
    line->key_permille =
        static_cast<std::uint32_t>(std::min(top->second, one.messages) * 1000 / one.messages);
  }
}

}  // namespace shardbus::runtime

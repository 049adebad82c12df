#include "core/traffic/recent_latency.hpp"

#include <algorithm>
#include <bit>
#include <numeric>

namespace shardbus::core {
namespace {

// Keeps the five leading bits, which gives 16 buckets for each power of two.
std::uint32_t middle_of_bucket(Duration took) {
  const auto us = static_cast<std::uint32_t>(std::clamp<std::int64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(took).count(), 1, UINT32_MAX));
  const std::uint32_t width = std::max(std::bit_floor(us) / 16, 1U);
  return (us & ~(width - 1)) + width / 2;
}

std::uint64_t over_periods(const std::array<std::uint32_t, RecentLatency::kPeriods>& counts) {
  return std::accumulate(counts.begin(), counts.end(), std::uint64_t{0});
}

}  // namespace

void RecentLatency::add(Duration took, std::uint32_t weight) {
  const std::uint32_t middle = middle_of_bucket(took);
  auto at = std::ranges::lower_bound(buckets_, middle, {}, &Bucket::middle_us);
  if (at == buckets_.end() || at->middle_us != middle) at = buckets_.insert(at, Bucket{middle, {}});
  at->events[0] += weight;
  ++samples_[0];
}

void RecentLatency::rotate() {
  const auto age = [](Counts& counts) { counts = {0, counts[0], counts[1], counts[2]}; };
  age(samples_);
  for (Bucket& bucket : buckets_) age(bucket.events);
  std::erase_if(buckets_, [](const Bucket& bucket) { return bucket.events == Counts{}; });
  if (buckets_.size() <= buckets_.capacity() / 4) buckets_.shrink_to_fit();
}

RecentLatency::Summary RecentLatency::summary() const {
  Summary out;
  out.samples = over_periods(samples_);
  for (const Bucket& bucket : buckets_) out.events += over_periods(bucket.events);
  std::uint64_t faster = 0;
  for (const Bucket& bucket : buckets_) {
    if (100 * faster < 50 * out.events) out.p50_us = bucket.middle_us;
    if (100 * faster < 95 * out.events) out.p95_us = bucket.middle_us;
    if (100 * faster < 99 * out.events) out.p99_us = bucket.middle_us;
    faster += over_periods(bucket.events);
  }
  return out;
}

}  // namespace shardbus::core

#include <gtest/gtest.h>

#include <cmath>
#include <map>

#include "base/latency_histogram.hpp"
#include "base/random.hpp"
#include "core/traffic/ask_timer.hpp"
#include "core/traffic/key_sketch.hpp"
#include "core/traffic/remedy.hpp"
#include "core/traffic/sampler.hpp"

namespace shardbus::core {
namespace {

TEST(RecentLatency, KeepsEveryDurationWithinItsPrecisionInBoundedMemory) {
  RecentLatency all;
  for (std::int64_t us = 1; us < 4'000'000'000; us += 1 + us / 100) {
    RecentLatency one;
    one.add(std::chrono::microseconds(us), 1);
    ASSERT_NEAR(static_cast<double>(one.summary().p50_us) / static_cast<double>(us), 1, 0.032);
    all.add(std::chrono::microseconds(us), 1);
  }
  all.add(Duration::max(), 1);
  all.add(milliseconds(-1), 1);
  EXPECT_LE(all.buckets(), 464U);
}

TEST(RecentLatency, RanksByWeight) {
  RecentLatency latency;
  for (const auto& [us, weight] : {std::pair{30, 1U}, {20, 4U}, {5, 50U}, {10, 45U}})
    latency.add(std::chrono::microseconds(us), weight);
  const RecentLatency::Summary got = latency.summary();
  EXPECT_EQ((std::vector{got.events, got.samples, got.p50_us, got.p95_us, got.p99_us}),
            (std::vector<std::uint64_t>{100, 4, 5, 10, 20}));
}

struct AskTimerTest : testing::Test {
  void start(std::uint64_t slot, Time deadline = kNever) {
    timer.start({7, slot, now, deadline, &latency});
  }
  void stop(std::uint64_t slot, std::uint64_t node = 7) {
    timer.stop(node, slot, [this] { return now; });
  }

  RecentLatency latency;
  AskTimer timer;
  Time now = Time{} + std::chrono::hours(1);
};

TEST_F(AskTimerTest, CountsOnlyTheFirstReplyToItsAddressAndStopsAtTheDeadline) {
  start(1, now + std::chrono::microseconds(20));
  stop(2);
  stop(1, 8);
  now += milliseconds(1);
  stop(1);
  stop(1);
  EXPECT_EQ(latency.summary().samples, 1U);
  EXPECT_EQ(latency.summary().p50_us, 20U);
}

TEST_F(AskTimerTest, ForgetsASampleAfterAMinute) {
  for (int round = 0; round < 2; ++round, now += std::chrono::hours(100)) {
    start(1);
    stop(1);
    timer.advance(now + std::chrono::seconds(45));
    EXPECT_EQ(latency.summary().samples, 1U);
    timer.advance(now + std::chrono::seconds(60));
    EXPECT_EQ(latency.buckets(), 0U);
  }
}

TEST_F(AskTimerTest, IsBoundedAndRecoversFromAsksThatAreNeverAnswered) {
  constexpr std::uint64_t kMany = AskTimer::kOpenMax + 100;
  for (std::uint64_t slot = 0; slot < kMany; ++slot) start(kMany + slot);
  now += std::chrono::minutes(6);
  for (std::uint64_t slot = 0; slot < kMany; ++slot) start(slot);
  for (std::uint64_t slot = 0; slot < 2 * kMany; ++slot) stop(slot);
  EXPECT_EQ(latency.summary().samples, AskTimer::kOpenMax);
  EXPECT_EQ(latency.summary().p99_us, 1U);
}

TEST(Sampler, TakesEveryEventOfATrickle) {
  Sampler sampler(16);
  for (int i = 0; i < 16; ++i) {
    ASSERT_TRUE(sampler.due());
    EXPECT_EQ(sampler.take(), 1U);
  }
}

TEST(Sampler, TakesFewOfAFloodAndStaysUnbiasedForPeriodicTraffic) {
  constexpr int kSlices = 200;
  constexpr int kEvents = 10'001;
  Sampler sampler(16);
  std::array<double, 4> weights{};
  int samples = 0;
  for (int slice = 0; slice < kSlices; ++slice) {
    sampler.restart();
    for (std::size_t i = 0; i < kEvents; ++i) {
      if (!sampler.due()) continue;
      ++samples;
      weights[i % 4] += sampler.take();
    }
  }
  EXPECT_LT(samples, kSlices * 160);
  for (const double weight : weights) EXPECT_NEAR(weight / (kSlices * kEvents), 0.25, 0.015);
}

// Five seconds as a node sees them: ten slices in each, and one sketch for each second.
std::vector<KeyCount> estimate(int per_second, const std::function<std::string()>& next_key) {
  Sampler sampler(256);
  KeySketch sketch(7);
  std::vector<KeyCount> seconds;
  for (int i = 0; i < 5 * per_second; ++i) {
    if (i % (per_second / 10) == 0) sampler.restart();
    const std::string key = next_key();
    if (sampler.due()) sketch.add(0, key, sampler.take());
    if ((i + 1) % per_second != 0) continue;
    for (KeyCount& count : sketch.top(128)) seconds.push_back(std::move(count));
    sketch.clear();
  }
  return merge_counts(seconds, 5);
}

TEST(KeySketch, NamesTheTopFiveOfZipfWithinAPoint) {
  std::vector<double> cumulative{0};
  for (int rank = 1; rank <= 100'000; ++rank)
    cumulative.push_back(cumulative.back() + std::pow(rank, -1.1));
  for (const int rate : {2'000, 21'000, 100'000}) {
    Random random(static_cast<std::uint64_t>(rate));
    std::map<std::string, double> truth;
    const std::vector<KeyCount> top = estimate(rate, [&] {
      const double at = static_cast<double>(random.next() >> 11) * 0x1.0p-53 * cumulative.back();
      const auto rank = std::ranges::upper_bound(cumulative, at) - cumulative.begin();
      if (rank <= 5) ++truth[std::to_string(rank)];
      return std::to_string(rank);
    });
    ASSERT_EQ(top.size(), 5U);
    for (const KeyCount& key : top) {
      ASSERT_TRUE(truth.contains(key.id)) << key.id << " at " << rate << "/s";
      EXPECT_NEAR(static_cast<double>(key.messages), truth[key.id], 0.01 * 5 * rate);
    }
  }
}

TEST(KeySketch, FindsAKeyThatTurnsHotInAFullTable) {
  KeySketch sketch(1);
  for (int i = 0; i < 50'000; ++i) sketch.add(0, "cold" + std::to_string(i), 1);
  for (int i = 0; i < 1000; ++i) sketch.add(0, "hot", 1);
  EXPECT_EQ(sketch.top(1).at(0).id, "hot");
  EXPECT_LE(sketch.top(1).at(0).messages, 1000U);
  EXPECT_GE(sketch.top(1).at(0).messages, 990U);
}

TEST(KeySketch, KeepsEqualIdsOfTwoTypesApartAndForgets) {
  KeySketch sketch(1);
  sketch.add(1, "a", 3);
  sketch.add(std::uint64_t{1} << 32 | 1, "a", 2);
  sketch.add(1, "", 1);
  ASSERT_EQ(sketch.top(10).size(), 3U);
  EXPECT_EQ(sketch.top(10)[1].messages, 2U);
  sketch.clear();
  EXPECT_TRUE(sketch.top(10).empty());
  sketch.add(1, "a", 1);
  EXPECT_EQ(sketch.top(10).at(0).messages, 1U);
}

TEST(KeySketch, MergesReadsAndTheMajorityMethod) {
  std::array<KeyCount, 2> seconds;
  for (int i = 0; i < 3; ++i) seconds[0].inspect("put", false);
  for (int i = 0; i < 9; ++i) seconds[1].inspect(i % 9 == 0 ? "put" : "get", i % 9 != 0);
  const KeyCount merged = merge_counts(seconds, 1).at(0);
  EXPECT_EQ(merged.method, "get");
  EXPECT_EQ(merged.reads, 8U);
  EXPECT_EQ(merged.inspected, 12U);
}

TEST(Remedy, FollowsTheKindOfLoad) {
  EXPECT_EQ(remedy_for({19'000, 2100, 1, 1e-5}).name, "cache");
  EXPECT_EQ(remedy_for({19'000, 2100, 0.8, 1e-5}).name, "replicate");
  EXPECT_EQ(remedy_for({19'000, 2100, 0.1, 1e-5}).name, "split");
  EXPECT_EQ(remedy_for({2, 2100, 1, 0.8}).name, "single-flight");
  EXPECT_EQ(remedy_for({100, 2100, 1, 1e-5}).name, "none");
  EXPECT_EQ(remedy_for({2, 2, 1, 1e-5}).name, "none");
}

TEST(Remedy, KnowsReadsByTheirFirstWord) {
  for (const char* name : {"get", "Get", "get_cart", "listAll", "read-one"})
    EXPECT_TRUE(is_named_as_read(name)) << name;
  for (const char* name : {"", "ge", "ready", "listen", "target", "put"})
    EXPECT_FALSE(is_named_as_read(name)) << name;
}

TEST(LatencyHistogram, BoundsAreInclusiveAndTheLastBucketTakesTheRest) {
  LatencyHistogram histogram;
  histogram.add(std::chrono::microseconds(10), 2);
  histogram.add(std::chrono::nanoseconds(10'001));
  histogram.add(std::chrono::hours(1));
  EXPECT_EQ(histogram.counts[0], 2U);
  EXPECT_EQ(histogram.counts[1], 1U);
  EXPECT_EQ(histogram.counts.back(), 1U);
  EXPECT_NEAR(histogram.seconds, 3600.00003, 1e-6);
}

}  // namespace
}  // namespace shardbus::core

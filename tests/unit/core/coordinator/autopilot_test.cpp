#include "core/coordinator/autopilot.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>

#include "base/hash.hpp"
#include "base/random.hpp"
#include "core/coordinator/next_map.hpp"
#include "wire/partition_codec.hpp"

namespace shardbus::coordinator::autopilot_test {
namespace {

using namespace std::chrono_literals;

// A cluster that measures exactly, and always places the largest shard on the least busy node.
struct Model {
  [[nodiscard]] Survey survey() const {
    Survey out{.type = type.type, .map = type.map, .loaded = !keys.empty(), .patience = 5s};
    out.hosts.resize(nodes);
    out.shards.resize(slots_of(type.map, type.shard_count));
    for (const auto& [key, busy] : keys) {
      Survey::Part& part =
          out.shards[leaf_of(type.map.cuts, shard_of(key, type.shard_count), key).value];
      part.latest = part.busy += busy;
      if (names_keys && (part.key.empty() || busy > keys.at(part.key))) part.key = key;
    }
    std::vector<std::uint32_t> order(out.shards.size());
    std::iota(order.begin(), order.end(), 0U);
    std::ranges::stable_sort(order, {}, [&out](std::uint32_t i) { return -out.shards[i].busy; });
    for (const std::uint32_t i : order) {
      Survey::Part& part = out.shards[i];
      const auto host = std::ranges::min_element(out.hosts, {}, &Survey::Host::busy);
      host->busy += part.busy;
      part.host = static_cast<std::size_t>(host - out.hosts.begin());
      part.measured = true;
      if (!part.key.empty()) part.key_share = keys.at(part.key) / part.busy;
    }
    return out;
  }

  // Returns the number of changes that were tried.
  int run(Duration time) {
    int tried = 0;
    Survey seen = survey();
    for (const Time end = now + time; now < end; now += 1s) {
      const std::vector<Decision> all = autopilot.review(now, seen);
      const auto due = std::ranges::find(all, std::string(), &Decision::waits);
      if (due == all.end()) continue;
      ++tried;
      autopilot.begun(now, *due);
      autopilot.ended(now, *due, !refuses);
      if (refuses) continue;
      change(due->kind, due->shard.shard, due->key);
      if (due->divides()) type.map.cuts.back().automatic = true;
      seen = survey();
    }
    return tried;
  }

  void change(OrderKind kind, ShardId shard, const std::string& key = {}) {
    type.map.cuts = next_map(type, {kind, {}, {type.type, shard}, {}, {}, key}).value().cuts;
  }
  void load_evenly() {
    for (int i = 0; i < 200; ++i) keys[std::to_string(i)] = 0.01;
  }

  Autopilot autopilot{AutopilotOptions{}};
  TypeMap type{"cart", 1};
  std::size_t nodes = 6;
  std::map<std::string, double> keys;
  bool names_keys = true;
  bool refuses = false;
  Time now{};
};

TEST(AutopilotRules, AnySteadyLoadLeadsToAMapThatStaysAndItsEndToTheFirstMap) {
  for (std::uint64_t seed = 1; seed <= 25; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Model model;
    model.nodes = random.between(2, 9);
    model.type.shard_count = static_cast<std::uint32_t>(random.between(1, 6));
    model.load_evenly();
    for (std::uint64_t i = random.below(4); i > 0; --i)
      model.keys[std::to_string(i)] = static_cast<double>(random.between(1, 100)) / 100;
    model.run(3min);
    EXPECT_EQ(model.run(2min), 0);
    model.keys.clear();
    EXPECT_EQ(model.run(59s), 0);
    model.run(2min);
    EXPECT_TRUE(model.type.map.cuts.empty());
  }
}

TEST(AutopilotRules, ABurstChangesNothing) {
  Model model;
  for (int i = 0; i < 3; ++i) {
    model.load_evenly();
    EXPECT_EQ(model.run(4s), 0);
    model.keys.clear();
    EXPECT_EQ(model.run(1s), 0);
  }
}

TEST(AutopilotRules, TheBudgetLimitsChanges) {
  Model model;
  model.autopilot = Autopilot(AutopilotOptions{.changes_per_minute = 2});
  model.load_evenly();
  EXPECT_EQ(model.run(30s), 2);
  EXPECT_EQ(model.run(30s), 1);
}

TEST(AutopilotRules, ARefusedChangeIsTriedEverMoreRarely) {
  Model model;
  model.load_evenly();
  model.refuses = true;
  EXPECT_EQ(model.run(1min), 3);
  EXPECT_EQ(model.run(20min), 4);
}

TEST(AutopilotRules, ALoneKeyIsNotChased) {
  Model model;
  model.keys["only"] = 1;
  EXPECT_EQ(model.run(1min), 0);
  model.names_keys = false;
  EXPECT_EQ(model.run(10min), 3);
}

TEST(AutopilotRules, OneNodeGainsNothing) {
  Model model;
  model.nodes = 1;
  model.load_evenly();
  model.keys["hot"] = 5;
  EXPECT_EQ(model.run(1min), 0);
}

TEST(AutopilotRules, AnOperatorsCutsStayWithThoseThatTheyRestOn) {
  Model model;
  model.change(OrderKind::split, ShardId{0});
  model.type.map.cuts.back().automatic = true;
  model.change(OrderKind::split, ShardId{1});
  model.change(OrderKind::isolate, {}, "key");
  EXPECT_EQ(model.run(5min), 0);
}

TEST(AutopilotRules, TheMarkIsStoredButNotCompared) {
  using namespace std::string_view_literals;
  const std::string_view stored =
      "\x92\x01\x94\xa1t\x01\x92\x01\x91\x96\x01\x00\x00\x01\xc4\x00\xc3\x90"sv;
  TypeMap marked;
  ASSERT_EQ(wire::decode_stored_map(stored, marked), Errc::ok);
  EXPECT_TRUE(marked.map.cuts.at(0).automatic);
  EXPECT_EQ(wire::encode_stored_map(marked), stored);
  TypeMap plain = marked;
  plain.map.cuts[0].automatic = false;
  EXPECT_TRUE(plain == marked && plain.map >= marked.map);
}

}  // namespace
}  // namespace shardbus::coordinator::autopilot_test

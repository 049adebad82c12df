// The retention of the built-in `topic`, in virtual time.
#include "daemon/topic.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <shardbus/testing.hpp>

namespace shardbusd {
namespace {

using namespace std::chrono_literals;
using shardbus::milliseconds;
using testing::ElementsAre;
using testing::IsEmpty;

class TopicTest : public shardbus::ClusterFixture<testing::Test> {
 protected:
  static shardbus::EntityType with_age(milliseconds age) { return topic_type({}, {.age = age}); }

  void ask(std::string_view method, int value = 0) {
    (void)cluster.entity("topic", "news").ask<std::uint64_t>(method, value).value();
  }
  std::vector<int> kept() {
    std::vector<int> values;
    const auto events = cluster.entity("topic", "news").history<int>({.after = "oldest"});
    for (const auto& one : events.value()) values.push_back(one.event);
    return values;
  }
};

TEST_F(TopicTest, AShorterAgeAppliesLateInAPeriod) {
  cluster.host(with_age(160min));
  ask("publish", 1);
  cluster.deploy({with_age(80min)}).check();
  cluster.advance(6min);
  ask("publish", 2);
  cluster.advance(79min);
  EXPECT_THAT(kept(), ElementsAre(1, 2));
  cluster.advance(7min);
  EXPECT_THAT(kept(), IsEmpty());
}

TEST_F(TopicTest, AShorterAgeAppliesAfterALongerOne) {
  cluster.host(with_age(1h));
  ask("publish", 1);
  cluster.deploy({with_age(160h)}).check();
  cluster.advance(10min);
  ask("publish", 2);
  cluster.deploy({with_age(2h)}).check();
  ask("trim");
  cluster.advance(130min);
  EXPECT_THAT(kept(), IsEmpty());
}

// A part of what a topic stores. Each period is a revision and an end in Unix milliseconds.
struct StoredPeriods {
  std::vector<std::pair<std::uint64_t, std::int64_t>> periods;
  std::int64_t age_ms = milliseconds(1h).count();
  MSGPACK_DEFINE_MAP(periods, age_ms)
};

// A test's clock cannot go back, so the topic begins with a period from a later time.
TEST_F(TopicTest, AClockThatIsBehindShortensNoAge) {
  const auto ahead = std::chrono::floor<milliseconds>(cluster.now() + 2h).time_since_epoch();
  shardbus::EntityType type = with_age(1h);
  type.create = [create = type.create, ahead](const shardbus::Context& context) {
    auto topic = create(context);
    topic->load(shardbus::pack(StoredPeriods{{{0, ahead.count()}}})).check();
    return topic;
  };
  cluster.host(std::move(type));
  ask("publish", 1);
  ask("trim");
  cluster.advance(179min);
  EXPECT_THAT(kept(), ElementsAre(1));
  cluster.advance(2min);
  EXPECT_THAT(kept(), IsEmpty());
}

}  // namespace
}  // namespace shardbusd

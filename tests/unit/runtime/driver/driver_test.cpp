#include "runtime/driver/driver.hpp"

#include "../data/plane_fixture.hpp"

namespace shardbus::runtime {
namespace {

class DriverTest : public PlaneTest, public DriverPort {
 protected:
  void run(Work work) override {
    ++passes_;
    pass(node_, [&] { work(*node_.plane); });
  }
  void renew(const NodeInfo& self) override { renewed_.push_back(self); }
  void publish(const std::string& gossip) override { published_ = gossip; }
  void subscribe(const NodeInfo& node) override { subscribed_.insert(node.key); }
  void unsubscribe(NodeKey node) override { subscribed_.erase(node); }
  void skip_answers(bool) override {}
  void probe(const NodeInfo& node) override { probed_.push_back(node.key); }
  void observe(const control::ControlOutput&) override {}
  [[nodiscard]] bool left() const { return node_.plane->parts().standing.left; }

  static control::ControlConfig config() {
    control::ControlConfig config;
    config.cluster = "test";
    config.self = info_of(1);
    return config;
  }
  void run_for(Duration time) {
    for (const Time end = now_ + time; now_ < end; later(10ms)) {
      for (const ControlMessage& message : std::exchange(node_.listener.control, {})) {
        driver_.control().on_message(now_, key_of(1), message);
      }
      driver_.step(now_);
    }
  }
  void meet_seed() {
    driver_.start(now_, false);
    driver_.control().on_seed(now_, info_of(2), "test", 7);
    run_for(10ms);
  }

  TestNode node_{1};
  Driver driver_{config(), *this};
  int passes_ = 0;
  std::string published_;
  std::set<NodeKey> subscribed_;
  std::vector<NodeKey> probed_;
  std::vector<NodeInfo> renewed_;
};

TEST_F(DriverTest, TypesHostedBeforeTheStartAreAllocatedAndServed) {
  pass(node_, [&] { node_.host("echo"); });
  driver_.on_hosted_types(now_, node_.listener.hosted);
  driver_.start(now_, true);
  run_for(2s);
  Outcome outcome;
  pass(node_, [&] { node_.ask({"echo", "id", "say", "hello"}, 1s, outcome); });
  EXPECT_EQ(outcome.payload, "hello");
  EXPECT_EQ(*driver_.table(), driver_.control().table());
}

TEST_F(DriverTest, AnIdleNodeRunsPassesOnlyForTheLeaseOfStrictTypes) {
  driver_.start(now_, true);
  run_for(2s);
  passes_ = 0;
  run_for(2s);
  EXPECT_EQ(passes_, 0);

  HostedType strict{"account", kShards};
  strict.placement.strict = true;
  driver_.on_hosted_types(now_, {strict});
  run_for(2s);
  EXPECT_GT(driver_.strict_until(), now_);
}

// A proxy sends calls to a restarted node as soon as its port is open.
TEST_F(DriverTest, ACallWaitsUntilTheNodeKnowsTheClustersTypes) {
  driver_.step(now_);
  Outcome outcome;
  pass(node_, [&] { node_.ask({"echo", "id", "say", "hello"}, 60s, outcome); });
  later(10s);
  pass(node_);
  pass(node_, [&] { node_.host("echo"); });
  driver_.on_hosted_types(now_, node_.listener.hosted);
  driver_.start(now_, true);
  run_for(2s);
  EXPECT_EQ(outcome.payload, "hello");
}

TEST_F(DriverTest, LeavingBeforeTheStartEndsAtOnce) {
  driver_.leave(now_);
  run_for(10ms);
  EXPECT_TRUE(left());
}

TEST_F(DriverTest, ANodeThatHasLeftSpeaksForNoSideOfTheCluster) {
  const auto members_told = [this] {
    std::string who;
    wire::encode_empty(who, wire::Kind::who);
    pass(node_, [&] { node_.plane->front().on_frame(1, false, who); });
    const Envelopes answers(std::exchange(node_.wire.front[1], {}));
    wire::Here here;
    EXPECT_EQ(wire::decode(answers.all.at(0), here), Errc::ok);
    return here.side.members.size();
  };
  driver_.start(now_, true);
  run_for(2s);
  EXPECT_EQ(members_told(), 1U);
  driver_.leave(now_);
  for (int i = 0; i < 1000 && !left(); ++i) run_for(10ms);
  ASSERT_TRUE(left());
  EXPECT_EQ(members_told(), 0U);
}

TEST_F(DriverTest, ANewIncarnationDoesNotAnnounceTheTypesOfItsFormerWorkers) {
  meet_seed();
  driver_.on_hosted_types(now_, {{"own", kShards}, {"remote", kShards, {}, true}});
  driver_.rejoin(now_, 1);
  ASSERT_EQ(driver_.hosts().size(), 1U);
  EXPECT_EQ(driver_.hosts()[0].name, "own");
}

TEST_F(DriverTest, OnlyConnectedNodesAreProbed) {
  meet_seed();
  driver_.on_link_lost(now_, key_of(3));
  driver_.on_link_lost(now_, key_of(2));
  EXPECT_EQ(probed_, std::vector{key_of(2)});
}

TEST_F(DriverTest, ANewIncarnationDropsSubscriptionsAndContinuesTheLeave) {
  meet_seed();
  ASSERT_EQ(subscribed_, std::set{key_of(2)});
  driver_.leave(now_);
  driver_.rejoin(now_, 1);
  EXPECT_TRUE(subscribed_.empty());
  ASSERT_EQ(renewed_.size(), 1U);
  EXPECT_EQ(renewed_[0].key, node_key("n1", 2));
  run_for(10ms);
  EXPECT_TRUE(left());
}

TEST_F(DriverTest, GossipNamesItsSenderUnlessItIsMalformed) {
  driver_.start(now_, true);
  run_for(2s);
  Driver other(config(), *this);
  EXPECT_EQ(other.on_gossip(now_, published_).digest_from, key_of(1));
  EXPECT_FALSE(other.on_gossip(now_, published_.substr(0, published_.size() / 2)).valid);
}

}  // namespace
}  // namespace shardbus::runtime

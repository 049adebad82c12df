// What a member makes of digests of others, where that is more than what the cores do with them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "runtime/control/control_plane.hpp"

namespace shardbus::control::heard_test {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::IsEmpty;

NodeInfo info(const std::string& name) {
  const std::string url = "tcp://" + name + ":740";
  return NodeInfo{name,      1,         NodeKey{static_cast<std::uint64_t>(name.at(0))},
                  url + "0", url + "1", url + "2"};
}

// c, which joins a and b.
class HeardTest : public testing::Test {
 protected:
  HeardTest() { plane_.on_seed(now_, a_, "orders", 7); }

  static ControlConfig config(const NodeInfo& self) {
    ControlConfig config;
    config.cluster = "orders";
    config.self = self;
    config.hosts = {kStrict};
    return config;
  }

  // `from` says that the version `number` has these members; none: without the list.
  void hear(const NodeInfo& from, std::uint64_t number, const std::vector<NodeInfo>& members) {
    Digest digest;
    digest.cluster = "orders";
    digest.cluster_id = 7;
    digest.from = from;
    digest.number = ++heard_;
    digest.set = {Stamp{Term{1}, b_.key, number}, {}, {}, true, evidence_};
    digest.table = table_;
    for (const NodeInfo& node : members)
      digest.set.members.push_back({node, MemberState::up, digest.set.members.size() + 1});
    now_ += 10ms;
    plane_.on_digest(now_, digest);
    look();
  }

  // Whom the digests since the last look say that this node cannot hear.
  KeySet told() {
    now_ += 200ms;
    plane_.on_tick(now_);
    look();
    return told_;
  }

  void look() {
    for (const ControlOutput& output : plane_.take_outputs()) {
      if (const auto* digest = std::get_if<PublishDigest>(&output)) {
        told_ = digest->digest.unreachable;
        leaving_ = digest->digest.leaving;
      }
      const auto* event = std::get_if<Event>(&output);
      if (event != nullptr && event->name.starts_with("strict.")) events_.push_back(event->name);
    }
  }

  inline static const HostedType kStrict{"cart", 4, {"least-shards", "", false, true}};
  Time now_ = Time{} + 1s;
  std::uint64_t heard_ = 0;
  bool evidence_ = false;
  TableVersion table_;  // of those who are heard
  bool leaving_ = false;
  NodeInfo a_ = info("a");
  NodeInfo b_ = info("b");
  NodeInfo self_ = info("c");
  KeySet told_;
  std::vector<std::string> events_;
  ControlPlane plane_{now_, config(self_)};
};

// Who hears a member that knows nothing of it is no way to that member: cut off from all others, it
// judges without it.
TEST_F(HeardTest, WhoDoesNotCountThisNodeIsToldLikeOneThatIsNotHeard) {
  hear(a_, 4, {a_, b_});  // while this node is in no set
  hear(b_, 5, {a_, b_, self_});
  ASSERT_TRUE(plane_.status().in_cluster);
  EXPECT_THAT(told(), ElementsAre(a_.key));
  hear(a_, 4, {a_, b_});
  EXPECT_THAT(told(), ElementsAre(a_.key));
  hear(a_, 4, {});
  EXPECT_THAT(told(), ElementsAre(a_.key));
  hear(a_, 5, {});  // the version that this node has
  EXPECT_THAT(told(), IsEmpty());
  hear(b_, 6, {b_, a_, self_});
  hear(a_, 5, {});  // behind, as anybody is for a moment
  EXPECT_THAT(told(), IsEmpty());
}

TEST_F(HeardTest, WhoCountsThisNodeWithAListOfItsOwnIsHeard) {
  hear(b_, 5, {a_, b_, self_});
  EXPECT_THAT(told(), ElementsAre(a_.key));
  hear(a_, 3, {a_, b_, self_});
  EXPECT_THAT(told(), IsEmpty());
}

// That none is hosted says nothing about the set.
TEST_F(HeardTest, StrictTypesMayNotRunBecauseNoneIsHosted) {
  evidence_ = true;
  hear(b_, 5, {b_, self_});
  EXPECT_THAT(events_, ElementsAre("strict.waits"));
  plane_.on_hosted_types(now_, {});
  look();
  EXPECT_THAT(events_, ElementsAre("strict.waits", "strict.no_types"));
  plane_.on_hosted_types(now_, {kStrict});
  look();
  evidence_ = false;
  hear(b_, 6, {b_, self_});
  EXPECT_THAT(events_,
              ElementsAre("strict.waits", "strict.no_types", "strict.waits", "strict.may_run"));
}

// It stays a member until its buffered messages have a route.
TEST_F(HeardTest, ANodeAnnouncesItsLeaveEvenWithoutATable) {
  table_ = {Term{1}, b_.key, 3};
  hear(b_, 5, {b_, self_});
  plane_.leave(now_);
  told();
  EXPECT_TRUE(leaving_);
}

}  // namespace
}  // namespace shardbus::control::heard_test

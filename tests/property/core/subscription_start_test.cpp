// How a subscription knows whether a source without an origin is younger than it.
#include <gtest/gtest.h>

#include "core/subscription/unlisted.hpp"

namespace shardbus::subscription {
namespace {

using After = SubscriptionSpec::After;

class SubscriptionOrigins : public testing::Test {
 protected:
  // It goes through the stored form, so that each test covers that too.
  Subscription& own() {
    registry_ = Registry::decode(registry_.encode()).value();
    return *registry_.find_live("copy", "room");
  }
  Subscription& declare(SubscriptionSpec spec) {
    if (spec.after == After::zero) spec.after = After::now;
    EXPECT_TRUE(registry_.declare("copy", "room", spec, 5));
    return own();
  }
  void end_sweep() { own().end_sweep(); }

  Registry registry_;
};

TEST_F(SubscriptionOrigins, CountFromTheEndOfASweepUntilAfterChanges) {
  EXPECT_FALSE(declare({.method = "record"}).has_origins);
  end_sweep();
  registry_.sweep_all();
  own().removed = true;
  EXPECT_TRUE(declare({.method = "keep"}).has_origins);
  end_sweep();
  EXPECT_TRUE(declare({.buckets = 2}).has_origins);
  EXPECT_TRUE(own().is_sweeping());
  EXPECT_FALSE(declare({.after = After::oldest, .buckets = 2}).has_origins);
}

TEST_F(SubscriptionOrigins, OutlastARestartOfADatabaseButNotItsRestore) {
  const auto outlast = [this](const std::vector<DatabaseServer>& servers) {
    registry_ = {};
    declare({});
    registry_.note_servers({{1, 10, 100}, {2, 20, 200}});
    end_sweep();
    own();
    registry_.note_servers(servers);
    return own().has_origins;
  };
  EXPECT_TRUE(outlast({{1, 10, 100}, {2, 20, 201}, {3, 30, 300}}));
  EXPECT_TRUE(outlast({{1, 10, 100}, {}}));
  EXPECT_FALSE(outlast({{1, 10, 100}, {2, 21, 201}}));
  EXPECT_FALSE(outlast({}));
}

TEST_F(SubscriptionOrigins, TheStartLastsUntilARemovedOneReturnsWithAnotherAfter) {
  EXPECT_FALSE(declare({}).start);
  own().start = 3U;
  end_sweep();
  own().doubt_origins();
  own().removed = true;
  EXPECT_EQ(declare({}).start, 3U);
  EXPECT_EQ(declare({.to = "all"}).start, 3U);
  EXPECT_EQ(declare({.after = After::zero}).start, 3U);
  EXPECT_EQ(declare({.after = After::oldest}).start, 3U);
  own().removed = true;
  EXPECT_FALSE(declare({}).start);
}

TEST_F(SubscriptionOrigins, OnlyAnEpochAboveTheStartIsLater) {
  EXPECT_FALSE(declare({}).precedes(1)) << "it has no start yet";
  own().start = 0;
  EXPECT_TRUE(own().precedes(1)) << "its source had never been leased";
  own().start = 5;
  EXPECT_FALSE(own().precedes(5));
  EXPECT_TRUE(own().precedes(6));
}

TEST_F(SubscriptionOrigins, OnlyALapseOfItsSourceAboveTheStartLosesTheFloor) {
  Custody custody{7};
  custody.lapses.raise(declare({}).source, 5);
  custody.lapses.raise(own().receiver, 9);
  own().custody = 7;
  EXPECT_FALSE(own().has_lost_floor(custody)) << "it has no start yet";
  own().start = 5;
  EXPECT_FALSE(own().has_lost_floor(custody));
  EXPECT_TRUE(own().has_lost_floor({8}));
  own().start = 4;
  EXPECT_TRUE(own().has_lost_floor(custody));
}

TEST_F(SubscriptionOrigins, ALostSubscriptionKeepsItsStart) {
  declare({}).start = 5U;
  own().custody = 7;
  Unlisted unlisted;
  unlisted.on_read(std::exchange(registry_, {}), Registry());
  unlisted.declare_lost(registry_);
  EXPECT_EQ(own().start, 5U);
  EXPECT_EQ(own().custody, 7U);
}

}  // namespace
}  // namespace shardbus::subscription

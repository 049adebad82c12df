// Readers that keep up get their events from the owner's memory, exactly as they are stored.
#include <shardbus/define.hpp>

#include "durable_fixture.hpp"

namespace shardbus::test::recent_events {
namespace {

std::atomic<std::uint64_t> copied{0};

struct Copy {
  static constexpr auto kDefinition = define("copy", subscribes<int>("sum", "note"));
  std::vector<std::string> state;
  void handle(const SourceEvent<int>& one) {
    state.push_back(one.cursor);
    copied = one.revision;
  }
};

class FreshEvents : public Durable {
 protected:
  Follower<int> caught_up_follower() {
    Follower<int> follower = sum().follow<int>();
    for (int i = 0; i < 2; ++i) {
      (void)sum().ask<int>("add", 1).value();
      (void)follower.next(60s).value();
    }
    return follower;
  }
};
INSTANTIATE_TEST_SUITE_P(All, FreshEvents, testing::Values(std::tuple(Persistence::events, 0U)));

TEST_P(FreshEvents, AFollowerCausesNoReadAndItsCursorsOutlastARestart) {
  Follower<int> follower = caught_up_follower();
  const int reads = control_.reads;
  std::vector<std::string> cursors;
  for (int i = 0; i < 20; ++i) {
    if (i == 10) control_.next_commit = store::Failure::lost_response;
    ASSERT_TRUE(sum().ask<int>("add", 1));
    cursors.push_back(follower.next(60s).value().cursor);
  }
  EXPECT_EQ(control_.reads, reads);
  follower.close();
  ASSERT_TRUE(node_->leave(60s));
  restart();
  const auto stored = sum().history<int>({.after = 2}, 60s).value();
  ASSERT_EQ(stored.size(), cursors.size());
  for (std::size_t i = 0; i < stored.size(); ++i) EXPECT_EQ(stored[i].cursor, cursors[i]);
}

TEST_P(FreshEvents, ASubscriptionCausesNoRead) {
  copied = 0;
  node_->host<Copy>().check();
  node_->wait_ready(60s).check();
  const auto add_and_await = [this](std::uint64_t revision) {
    return sum().ask<int>("add", 1) && eventually([revision] { return copied == revision; });
  };
  // The first events may precede the start of the subscription.
  std::uint64_t revision = 0;
  int quiet = 0;
  for (int reads = -1; quiet < 20 && revision < 200; reads = control_.reads) {
    ASSERT_TRUE(add_and_await(++revision));
    quiet = reads == control_.reads ? quiet + 1 : 0;
  }
  EXPECT_EQ(quiet, 20);
}

struct Late {
  static constexpr auto kDefinition = define("late", subscribes<int>("sum", "note").after("now"));
  int state = 0;
  void handle(const SourceEvent<int>& one) { copied = one.revision; }
};

TEST_P(FreshEvents, ANodeIsReadyOnlyOnceItsNewSubscriptionHasBegun) {
  copied = 0;
  control_.down = true;
  node_->host<Late>().check();
  EXPECT_TRUE(eventually([this] {
    return node_->wait_ready(0s).text().starts_with("the subscription of late to sum");
  }));
  control_.down = false;
  node_->wait_ready(60s).check();
  ASSERT_TRUE(sum().ask<int>("add", 1, 60s));
  EXPECT_TRUE(eventually([] { return copied == 1; }));
}

TEST_P(FreshEvents, AnEraseRemovesThemFromMemoryToo) {
  const Follower<int> follower = caught_up_follower();
  script = [](Sum&, Context& context) -> Task<Result<int>> {
    context.erase();
    co_return 0;
  };
  ASSERT_TRUE(sum().ask<int>("run", Scripted{}));
  ASSERT_TRUE(sum().ask<int>("add", 1));
  EXPECT_EQ(sum().history<int>({.after = 1}, 60s).error().code(), Errc::history_expired);
}

}  // namespace
}  // namespace shardbus::test::recent_events

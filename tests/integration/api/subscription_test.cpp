// Subscriptions of C++ entities, on a test's clock.
#include <gmock/gmock.h>

#include <shardbus/define.hpp>
#include <shardbus/testing.hpp>

namespace shardbus::subscription_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using Lines = std::vector<std::string>;

struct Paid {
  int cents = 0;
  MSGPACK_DEFINE_MAP(cents)
};
struct Closed {
  std::string why;
  MSGPACK_DEFINE_MAP(why)
};
struct Show {};
using TillEvent = std::variant<Paid, Closed>;

struct Till {
  static constexpr auto kDefinition = define("till", method<Paid>("pay"), method<Closed>("close"));
  using StoredEvent = Paid;
  int state = 0;
  void apply(const Paid& paid) { state += paid.cents; }
  void apply(const Closed& /*closed*/) { state = 0; }
  void handle(const Paid& paid, Context& context) { context.emit(paid); }
  void handle(const Closed& closed, Context& context) {
    context.emit(closed);
    context.erase();
  }
};

constexpr std::chrono::system_clock::time_point kRefundsFrom{std::chrono::seconds(1'800'000'000)};

struct Journal {
  Lines state;
  void handle(const SourceEvent<TillEvent>& one, Context& context) {
    const Paid* const paid = std::get_if<Paid>(&one.event);
    state.push_back(one.source + " " +
                    (paid ? std::to_string(paid->cents) : std::get<Closed>(one.event).why));
    if (paid && paid->cents < 0 && context.now() < kRefundsFrom) throw Rejected("too_early");
  }
  void handle(const SubscriptionNotice& notice) {
    state.push_back(notice.source + " " + notice.kind);
  }
  [[nodiscard]] Lines handle(const Show& /*show*/) const { return state; }
};
constexpr auto kShow = method<Show, Lines>("show").read_only();
constexpr auto kRecord = subscribes<TillEvent>("till", "record");

struct WholeJournal : Journal {
  static constexpr auto kDefinition = define("whole", kShow, kRecord.to("all").on_notice("note"),
                                             method<SubscriptionNotice>("note"));
};
struct RecentJournal : Journal {
  static constexpr auto kDefinition = define("recent", kShow, kRecord.after("now"));
};
struct MisspeltJournal : Journal {
  static constexpr auto kDefinition = define("misspelt", kRecord.on_notice("nite"));
};

class Subscribing : public ClusterFixture<testing::Test> {
 protected:
  Subscribing() {
    cluster.start_at(kRefundsFrom - std::chrono::seconds(1));
    cluster.host<Till>();
  }
  void pay(const char* till, int cents) {
    EXPECT_TRUE(cluster.entity<Till>(till).ask(Paid{cents}));
    cluster.settle();
  }
  Lines whole() { return cluster.entity<WholeJournal>("all").ask(Show{}).value(); }
};

TEST_F(Subscribing, CatchesUpOrBeginsNow) {
  pay("a", 1);
  cluster.host<WholeJournal>();
  cluster.host<RecentJournal>();
  pay("a", 2);
  cluster.crash();
  pay("a", 3);
  EXPECT_THAT(whole(), ElementsAre("a 1", "a 2", "a 3"));
  EXPECT_THAT(cluster.entity<RecentJournal>("a").ask(Show{}).value(), ElementsAre("a 2", "a 3"));
}

TEST_F(Subscribing, DeliversTheEventsOfAnErasingHandler) {
  cluster.host<WholeJournal>();
  EXPECT_TRUE(cluster.entity<Till>("a").ask(Closed{"sold"}));
  pay("a", 1);
  EXPECT_THAT(whole(), ElementsAre("a sold", "a erased", "a 1"));
}

TEST_F(Subscribing, RetriesARejectionAsTheClockAdvances) {
  cluster.host<WholeJournal>();
  pay("a", -1);
  pay("a", 2);
  pay("b", 3);
  EXPECT_THAT(whole(), ElementsAre("b 3"));
  cluster.crash();
  cluster.advance(std::chrono::seconds(2));
  EXPECT_THAT(whole(), ElementsAre("b 3", "a -1", "a 2"));
}

TEST_F(Subscribing, NamesAMistakeInTheDeclaration) {
  EXPECT_THAT(cluster.node().host<MisspeltJournal>().text(), HasSubstr("no method `nite`"));
}

}  // namespace
}  // namespace shardbus::subscription_test

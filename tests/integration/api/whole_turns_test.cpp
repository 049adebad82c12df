// A durable C++ handler commits whole or not at all, and a change that no commit stores is named.
#include <gmock/gmock.h>

#include <future>
#include <shardbus/map.hpp>
#include <shardbus/testing.hpp>

namespace whole_turns_test {

using namespace std::chrono_literals;
using shardbus::Context;
using shardbus::Errc;
using shardbus::on;
using shardbus::Persistence;
using shardbus::Result;

struct World {
  std::atomic<int> objects = 0;
  std::function<std::int64_t()> serial = [] { return 0; };
  std::optional<shardbus::EntityRef> kept;
  std::promise<shardbus::ReplyPort<bool>> gate;
  std::promise<void> called_back;
};
World* world = nullptr;

struct Books {
  std::int64_t balance = 0;
  std::int64_t serial = world->serial();
  shardbus::Map<std::string, int> seats;
  MSGPACK_DEFINE_MAP(balance, serial, seats)
};

struct Gate {};

struct Account {
  using StoredEvent = int;
  Account() { ++world->objects; }
  void apply(int amount) { state.balance += amount == 0 ? world->objects.load() : amount; }
  void handle(int amount, Context& ctx) { ctx.emit(amount); }
  static void handle(const Gate&, shardbus::ReplyPort<bool> port) {
    world->gate.set_value(std::move(port));
  }

  // The text selects what it does, which keeps the instantiations few.
  shardbus::Task<std::int64_t> handle(const std::string& steps, Context& ctx) {
    const auto has = [&](const char* step) { return steps.find(step) != std::string::npos; };
    const auto tell = [&] { ctx.entity("account", "other").tell("add", 1).check(); };
    const auto callback = [this](const Result<bool>&) {
      state.balance += 5;
      world->called_back.set_value();
    };
    if (has("debit")) state.balance -= 100;
    if (has("seat")) state.seats["a1"] = 1;
    if (has("erase")) ctx.erase();
    if (has("emit")) ctx.emit(1);
    if (has("blocking")) co_await ctx.blocking(tell);
    if (has("keep")) world->kept = ctx.entity("account", "other");
    if (has("callback")) ctx.entity("account", "gate").ask<bool>("gate", Gate(), 60s, callback);
    if (has("announce")) {
      const auto other = ctx.entity("account", "other");
      other.ask<std::int64_t>("run", std::string(), 60s,
                              [this, other](const Result<std::int64_t>&) {
                                state.balance += 5;
                                other.tell("gate", Gate()).check();
                              });
    }
    if (has("reject")) throw shardbus::Rejected("no");
    co_return has("serial") ? state.serial : state.balance + std::ssize(state.seats);
  }

  Books state;
  int cache = 0;  // without strict_state, `state` is then no snapshot
};

class WholeTurns : public testing::Test {
 protected:
  WholeTurns() { world = &world_; }

  void start(Persistence persistence) {
    shardbus::NodeOptions options{.listen = "tcp://127.0.0.1:0", .store = {.url = "memory"}};
    options.log = [this](auto, std::string_view event, std::string_view text) {
      if (event == "entity.unstored_change") reports_.emplace_back(text);
    };
    host(node_.emplace(shardbus::Node::start(options).value()), persistence);
  }
  void start_kit(Persistence persistence) { host(kit_.emplace().node(), persistence); }
  shardbus::EntityRef account(const char* id = "ann") {
    return (kit_ ? kit_->node() : *node_).entity("account", id);
  }
  Result<std::int64_t> run(const std::string& steps, const char* method = "run") {
    return account().ask<std::int64_t>(method, steps, 60s);
  }
  std::string error_of(const std::string& steps, const char* method = "run") {
    const auto result = run(steps, method);
    return result ? "none" : result.error().text();
  }
  void add(int amount) { account().ask<void>("add", amount, 60s).value(); }
  void recover() { account().passivate(60s).value(); }
  void leave_the_sample() {
    for (int i = 0; i < 20; ++i) run("").value();
  }
  void run_callback() {
    run("callback").value();
    world_.gate.get_future().get().answer(true).check();
    world_.called_back.get_future().get();
  }

  World world_;
  shardbus::TypeOptions options_{.shard_count = 1, .strict_state = true};
  std::vector<std::string> reports_;
  std::optional<shardbus::TestCluster> kit_;

 private:
  void host(shardbus::Node& node, Persistence persistence) {
    options_.persistence = persistence;
    node.host<Account>("account", options_, on<int>("add"), on<Gate>("gate"),
                       on<std::string>("run"), on<std::string>("look").read_only())
        .check();
  }

  std::optional<shardbus::Node> node_;
};

TEST_F(WholeTurns, ARejectionUndoesAChangeOutsideApply) {
  start(Persistence::events);
  leave_the_sample();
  int balance = 0;
  for (const char* steps : {"debit reject", "debit reject", "seat reject"}) {
    add(10);
    EXPECT_EQ(error_of(steps), "no");
    EXPECT_EQ(run("").value(), balance += 10);
  }
}

TEST_F(WholeTurns, ARejectionBeforeAnyChangeKeepsTheObject) {
  start(Persistence::events);
  for (int i = 0; i < 40; ++i) {
    add(1);
    EXPECT_EQ(error_of("reject"), "no");
  }
  EXPECT_EQ(world_.objects, 1);
}

TEST_F(WholeTurns, AnObjectWithAKeptPortSurvivesARejectionOutsideTheSample) {
  start(Persistence::events);
  leave_the_sample();
  account().ask<bool>("gate", Gate(), 60s, [](const Result<bool>&) {});
  const auto port = world_.gate.get_future().get();
  add(1);
  EXPECT_EQ(error_of("reject"), "no");
  add(1);
  EXPECT_EQ(world_.objects, 1);
}

TEST_F(WholeTurns, ARandomInitialStateIsRecovered) {
  world_.serial = [next = 0]() mutable { return ++next; };
  options_.durability.snapshot_every = 0;
  start(Persistence::events);
  const std::int64_t serial = run("emit serial").value();
  recover();
  EXPECT_EQ(run("serial").value(), serial);
}

TEST_F(WholeTurns, ATimeInTheInitialStateIsRecovered) {
  world_.serial = [] { return 1'800'000'000; };
  options_.durability.snapshot_every = 0;
  start(Persistence::events);
  add(1);
  recover();
  world_.serial = [] { return 1'800'000'001; };
  EXPECT_EQ(run("serial").value(), 1'800'000'000);
}

TEST_F(WholeTurns, AnEventAfterAnEraseIsRefused) {
  start(Persistence::events);
  add(10);
  EXPECT_THAT(error_of("erase emit"), testing::HasSubstr("emit() after erase()"));
  EXPECT_EQ(run("").value(), 10);
}

TEST_F(WholeTurns, ATellOfBlockingWorkSharesTheFateOfItsHandler) {
  start_kit(Persistence::state);
  EXPECT_EQ(error_of("blocking reject"), "no");
  run("blocking").value();
  kit_->settle();
  EXPECT_EQ(account("other").ask<int>("look", "", 60s).value(), 1);
}

TEST_F(WholeTurns, AThreadOfARejectedHandlerSendsNothing) {
  start(Persistence::state);
  run("keep").value();
  EXPECT_TRUE(world_.kept->ask<void>("add", 1, 60s));
  EXPECT_EQ(error_of("keep reject"), "no");
  EXPECT_EQ(world_.kept->tell("add", 1).code(), Errc::stopped);
  EXPECT_FALSE(world_.kept->ask<void>("add", 1, 60s));
}

TEST_F(WholeTurns, ACallbacksChangeIsCommittedBeforeAReadShowsIt) {
  start(Persistence::state);
  run_callback();
  EXPECT_EQ(run("", "look").value(), 5);
  recover();
  EXPECT_EQ(run("", "look").value(), 5);
  EXPECT_THAT(reports_, testing::IsEmpty());
}

TEST_F(WholeTurns, ACallbacksChangeIsCommittedBeforeItsTellLeaves) {
  start(Persistence::state);
  run("announce").value();
  world_.gate.get_future().wait();
  EXPECT_EQ(error_of("debit reject"), "no");
  EXPECT_EQ(run("", "look").value(), 5);
}

TEST_F(WholeTurns, ACallbacksChangeSurvivesAPassivation) {
  start(Persistence::state);
  run_callback();
  recover();
  EXPECT_EQ(run("", "look").value(), 5);
}

TEST_F(WholeTurns, ACallbacksChangeOutsideApplyIsUndone) {
  start(Persistence::events);
  run_callback();
  EXPECT_EQ(run("", "look").value(), 0);
  EXPECT_THAT(reports_, testing::ElementsAre(testing::HasSubstr("changed state.balance")));
}

TEST_F(WholeTurns, ANodeReportsEachMethodOnce) {
  start(Persistence::events);
  for (const char* method : {"run", "run", "look", "look"}) EXPECT_TRUE(run("debit", method));
  EXPECT_THAT(reports_, testing::ElementsAre(testing::HasSubstr("run changed state.balance"),
                                             testing::HasSubstr("look changed state.balance")));
}

TEST_F(WholeTurns, TheKitFailsAWriteInAReadOnlyMethod) {
  start_kit(Persistence::state);
  EXPECT_THAT(error_of("seat", "look"), testing::HasSubstr("look changed state.seats.a1"));
}

TEST_F(WholeTurns, TheKitFailsAWriteOutsideApplyEvenWithoutSnapshots) {
  options_.strict_state = false;
  start_kit(Persistence::events);
  leave_the_sample();
  for (const char* steps : {"debit", "debit emit"})
    EXPECT_THAT(error_of(steps), testing::HasSubstr("run changed state.balance outside `apply`"));
}

TEST_F(WholeTurns, TheKitFailsAnApplyThatGivesAnotherResultInARecovery) {
  start_kit(Persistence::events);
  add(0);
  EXPECT_THAT(error_of(""), testing::HasSubstr("after the method add, state.balance recovers"));
}

}  // namespace whole_turns_test

// Durable C++ entities, inline and in the pool, with states and with events.
#include "durable_fixture.hpp"

namespace shardbus::test {

namespace {

using Reply = Task<Result<int>>;

TEST_P(Durable, SurvivesRestartAndPassivationAndReadsWriteNothing) {
  for (int i = 1; i <= 6; ++i) EXPECT_EQ(sum().ask<int>("add", 1).value(), i);
  EXPECT_TRUE(sum().passivate().value());
  EXPECT_EQ(get(), 6);
  restart();
  EXPECT_EQ(get(), 6);
  EXPECT_EQ(stored().revision, 6U);
  EXPECT_EQ(get("unused"), 0);
  EXPECT_EQ(sum("unused").ask<int>("mistyped").error().code(), Errc::no_such_method);
  EXPECT_EQ(stored("unused").revision, 0U);
}

TEST_P(Durable, HoldsRepliesTellsAndAsksUntilTheCommitButKeepsRunning) {
  script = [](Sum&, Context& context) -> Reply {
    const EntityRef other = context.entity("plain", "p");
    other.tell("add", 10).check();
    ++additions;
    co_return co_await other.ask_async<int>("add", 1);
  };
  control_.hold();
  auto first = start(sum(), "add", 1);
  auto second = start(sum(), "add", 1);
  auto read = start(sum(), "get");
  auto caller = start(sum(), "run");
  ASSERT_TRUE(eventually([] { return additions == 3; }));
  EXPECT_EQ(plain(), 0);
  for (auto* reply : {&first, &second, &read, &caller})
    EXPECT_EQ(reply->wait_for(0s), std::future_status::timeout);
  control_.release();
  EXPECT_EQ(read.get().value(), 2);
  EXPECT_EQ(caller.get().value(), 1);
  EXPECT_TRUE(eventually([&] { return plain() == 11; }));
}

TEST_P(Durable, RollsBackAHandlerThatThrowsOrRejects) {
  script = [](Sum&, Context& context) -> Reply {
    context.emit(100);
    context.entity("sum", "b").tell("add", 1).check();
    context.set_reminder("r", 1h, "add", 1);
    context.set_timer("t", 0ms, "add", 1000);
    co_await context.sleep(1ms);
    co_return Status(Errc::revision_conflict, "it is " + std::to_string(context.revision()));
  };
  auto before = start(sum(), "add", 1);
  auto thrown = start(sum(), "add", -50);
  auto rejected = start(sum(), "run");
  EXPECT_EQ(sum().ask<int>("add", 1).value(), 2);
  EXPECT_EQ(before.get().value(), 1);
  EXPECT_EQ(thrown.get().error().code(), Errc::handler_failed);
  EXPECT_EQ(rejected.get().error().code(), Errc::revision_conflict);
  EXPECT_TRUE(stored().outbox.empty() && stored().reminders.empty());
  EXPECT_EQ(get("b"), 0);
  EXPECT_EQ(get(), 2);
}

TEST_P(Durable, FurtherRollbacksDoNotWaitForTheStore) {
  std::atomic<int> reached{0}, opened{0};
  script = [&](Sum&, Context& context) -> Reply {
    for (const int gate = ++reached; opened < gate;) co_await context.sleep(1ms);
    co_return 0;
  };
  start(sum(), "run");
  for (const int amount : {1, -1, 1}) start(sum(), "add", amount);
  start(sum(), "run");
  std::vector<std::future<Result<int>>> totals;
  for (int i = 0; i < 10; ++i) {
    start(sum(), "add", -50);
    totals.push_back(start(sum(), "add", 1));
  }
  plain();  // all of them are queued now
  opened = 1;
  EXPECT_TRUE(eventually([&] { return reached == 2; }));
  control_.hold();
  opened = 2;
  EXPECT_TRUE(eventually([] { return additions == 23; }));
  control_.release();
  for (int total = 2; auto& reply : totals) EXPECT_EQ(reply.get().value(), ++total);
  restart();
  EXPECT_EQ(get(), 12);
}

TEST_P(Durable, ChangesBeyondALimitSetNoTimerAndDoNotHideAnAsk) {
  for (const bool asks : {false, true}) {
    script = [asks](Sum&, Context& context) -> Reply {
      const EntityRef other = context.entity("plain", "p");
      if (asks) (co_await other.ask_async<int>("add", 1)).value();
      context.emit(1);
      context.set_timer("t", 0ms, "add", 1000);
      for (int i = 0; i <= 10'000; ++i) context.set_reminder(std::to_string(i), 1h, "add", 1);
      co_return 0;
    };
    EXPECT_EQ(sum().with_retry().ask<int>("run").error().code(),
              asks ? Errc::handler_failed : Errc::too_large);
    EXPECT_EQ(get(), 0);
  }
  EXPECT_EQ(plain(), 1);
}

TEST_P(Durable, AHandlersOwnTimeoutDoesNotBlockTheOutbox) {
  script = [](Sum&, Context& context) -> Reply {
    if (context.id() == "b") co_return Status(Errc::timeout);
    context.entity("sum", "b").tell("run").check();
    context.entity("sum", "b").tell("add", 1).check();
    co_return 0;
  };
  sum().ask<int>("run").value();
  EXPECT_TRUE(eventually([&] { return get("b") == 1; }));
}

TEST_P(Durable, APlainReceiverThatKeepsThePortDoesNotBlockTheOutbox) {
  script = [](Sum&, Context& context) -> Reply {
    context.entity("plain", "p").tell("later").check();
    context.entity("plain", "p").tell("add", 1).check();
    co_return 0;
  };
  sum().ask<int>("run").value();
  EXPECT_TRUE(eventually([&] { return plain() == 1; }));
}

TEST_P(Durable, AReceiverCanHaveAnOutboxMessageDeliveredAgain) {
  script = [](Sum&, Context& context) -> Reply {
    if (context.id() == "a") context.entity("sum", "b").tell("run").check();
    context.emit(1);
    if (context.id() == "b" && ++additions < 3) co_return Status(Errc::overloaded);
    co_return 0;
  };
  sum().ask<int>("run").value();
  EXPECT_TRUE(eventually([&] { return stored().outbox.empty(); }));
  EXPECT_EQ(get("b"), 1);
}

TEST_P(Durable, StopsDuringACommitWhileAnOperationsPortIsKept) {
  auto kept = start(sum("{a}neighbour").with_operation("poll"), "later");
  sum().ask<int>("add", 1).value();
  control_.hold();
  for (const int count : {2, 3}) {  // one commit in flight, and one open
    start(sum(), "add", 1);
    ASSERT_TRUE(eventually([&] { return additions == count; }));
    plain();
  }
  node_->stop();
  EXPECT_EQ(kept.get().error().code(), Errc::unknown_outcome);
}

struct Quantity {
  int qty = 7;
  MSGPACK_DEFINE_MAP(qty)
};
struct Renamed {
  int count = 0;
  MSGPACK_DEFINE_MAP(count)
};
template <class Fields>
struct Stock {
  using StoredEvent = Fields;
  void apply(const Fields& event) { fields = event; }
  [[nodiscard]] Fields save() const { return fields; }
  void load(const Fields& saved) { fields = saved; }
  void handle(const Get& /*message*/, Context& context) { context.emit(fields); }
  Fields fields;
};

TEST_P(Durable, RefusesToDropAStoredField) {
  node_->host<Stock<Quantity>>("stock", options_, on<Get>("touch")).check();
  node_->entity("stock", "a").ask<void>("touch").value();
  restart();
  node_->host<Stock<Renamed>>("stock", options_, on<Get>("touch")).check();
  const Status refused = node_->entity("stock", "a").ask<void>("touch").error();
  EXPECT_EQ(refused.code(), Errc::recovery_failed);
  EXPECT_NE(refused.text().find("qty"), std::string::npos);
}

TEST_P(Durable, RecoversAStateThatWasFreedWhileItsOutboxWaited) {
  script = [](Sum& self, Context& context) -> Reply {
    self.ballast.resize(1000);
    for (int i = 0; i < 5; ++i) context.emit(1);
    context.entity("absent", "x").tell("add").check();
    context.passivate();
    co_return self.total;
  };
  for (int i = 1; i <= 3; ++i) EXPECT_EQ(sum().ask<int>("run").value(), 5 * i);
  EXPECT_EQ(stored().outbox.size(), 3U);
}

TEST_P(Durable, AppliesEachOperationOnceAcrossRestarts) {
  constexpr int kOperations = 600;  // more than a load returns
  for (int round = 0; round < 2; ++round) {
    std::vector<std::future<Result<int>>> replies;
    replies.reserve(std::size_t{2} * kOperations);
    for (int i = 0; i < 2 * kOperations; ++i)
      replies.push_back(
          start(sum().with_operation(std::to_string(i / 2)), i % 8 < 6 ? "batch" : "add", 1));
    for (std::size_t i = 0; i < replies.size(); ++i) ASSERT_EQ(replies[i].get().value(), i / 2 + 1);
    restart();
  }
  EXPECT_EQ(sum().with_operation("3").ask<int>("add", 2).error().code(), Errc::operation_conflict);
  EXPECT_EQ(sum().with_operation("new").ask<int>("add", 1).value(), kOperations + 1);
}

TEST_P(Durable, HoldsAndStoresAReplyThroughAKeptPort) {
  script = [](Sum& self, Context& context) -> Reply {
    context.emit(7);
    self.kept.answer(self.total).check();
    co_return ++additions;
  };
  auto waiting = start(sum().with_operation("w"), "later");
  EXPECT_EQ(get(), 0);
  control_.hold();
  sum().tell("run").check();
  ASSERT_TRUE(eventually([] { return additions == 1; }));
  EXPECT_EQ(waiting.wait_for(20ms), std::future_status::timeout);
  control_.release();
  EXPECT_EQ(waiting.get().value(), 7);
  restart();
  EXPECT_EQ(start(sum().with_operation("w"), "later").get().value(), 7);
}

TEST_P(Durable, AReplyFromOutsideAHandlerWaitsUntilTheStateIsSaved) {
  std::atomic<Sum*> entity = nullptr;
  script = [&entity](Sum& self, Context&) -> Reply {
    entity = &self;
    co_return 0;
  };
  auto waiting = start(sum(), "later");
  sum().ask<int>("run").value();
  const int total = options_.persistence == Persistence::state ? 7 : 0;
  entity.load()->total = total;
  entity.load()->kept.answer(total).check();
  EXPECT_EQ(waiting.get().value(), total);
  restart();
  EXPECT_EQ(get(), total);
}

TEST_P(Durable, ALateReplyThroughAPortOfAnotherEntityWaitsUntilTheStateIsSaved) {
  std::atomic<Sum*> entity = nullptr;
  script = [&entity](Sum& self, Context& context) -> Reply {
    if (context.id() == "a") context.entity("sum", "b").tell("passed", Passed{self.kept}).check();
    entity = &self;
    co_return self.kept.valid() ? 1 : 0;
  };
  auto waiting = start(sum(), "later");
  sum().ask<int>("run").value();
  ASSERT_TRUE(eventually([&] { return sum("b").ask<int>("run").value() == 1; }));
  const int total = options_.persistence == Persistence::state ? 7 : 0;
  entity.load()->total = total;
  entity.load()->kept.answer(total).check();
  EXPECT_EQ(waiting.get().value(), total);
  restart();
  EXPECT_EQ(get("b"), total);
}

TEST_P(Durable, ALateReplyOfAnEndedActivationAcknowledgesNoChange) {
  ReplyPort<int> port;
  script = [&port](Sum& self, Context& context) -> Reply {
    port = self.kept;
    context.passivate();
    co_return 0;
  };
  auto waiting = start(sum(), "later");
  sum().ask<int>("run").value();
  EXPECT_EQ(get(), 0);
  port.answer(7).check();
  const Result<int> reply = waiting.get();
  // Only a handler can change an event-sourced entity, so its reply stays true.
  const bool events = options_.persistence == Persistence::events;
  EXPECT_EQ(reply ? Errc::ok : reply.error().code(), events ? Errc::ok : Errc::unknown_outcome);
}

TEST_P(Durable, FindsOutACommitWhoseAcknowledgementWasLost) {
  control_.next_commit = store::Failure::lost_response;
  EXPECT_EQ(sum().ask<int>("add", 1).value(), 1);
  EXPECT_EQ(stored().revision, 1U);
}

TEST_P(Durable, GivesTypedErrorsInAnOutageAndKeepsQueuedTells) {
  timeout_ = 200ms;
  restart();
  EXPECT_EQ(sum().ask<int>("add", 1).value(), 1);
  control_.down = true;
  for (const char* id : {"a", "a", "b", "c"})
    EXPECT_EQ(sum(id).ask<int>("add", 10).error().code(), Errc::store_unavailable);
  sum().tell("add", 100).check();
  EXPECT_EQ(plain(), 0);
  control_.down = false;
  EXPECT_EQ(sum().with_retry().ask<int>("get").value(), 101);
}

TEST_P(Durable, DeliversItsOutboxOnceAndInOrderAcrossRestarts) {
  script = [](Sum&, Context& context) -> Reply {
    const EntityRef other = context.entity("sum", "b");
    other.tell("mistyped").check();
    for (int i = 0; i < 5000; ++i) other.tell("next", Next{i}).check();
    co_return 0;
  };
  sum().ask<int>("run").value();
  restart();
  ASSERT_TRUE(eventually([&] { return stored().outbox.empty(); }));
  EXPECT_EQ(get("b"), 5000);
  std::vector<store::DeadLetter> dead;
  store_->dead_letters(0, 10, [&](auto result) { dead = result.value(); });
  ASSERT_EQ(dead.size(), 1U);
  EXPECT_EQ(dead[0].code, Errc::no_such_method);
}

TEST_P(Durable, RemindersWakeItAfterARestartUnlessCancelled) {
  script = [](Sum&, Context& context) -> Reply {
    context.set_reminder("once", 100ms, "add", 1000000);
    context.set_periodic_reminder("often", 5ms, "add", 1);
    context.passivate();
    co_return 0;
  };
  sum().ask<int>("run").value();
  restart();
  ASSERT_TRUE(eventually([&] { return stored().reminders.size() == 1 && stored().revision > 3; }));
  script = [](Sum& self, Context& context) -> Reply {
    co_await context.sleep(20ms);  // a tick is queued behind this handler
    context.cancel_reminder("often");
    co_return self.total % 1000000;
  };
  const int ticks = sum().ask<int>("run").value();
  ASSERT_TRUE(eventually([&] { return stored().outbox.empty(); }));
  EXPECT_TRUE(stored().reminders.empty());
  EXPECT_EQ(get(), 1000000 + ticks);
}

TEST_P(Durable, RemindersFireWhileTheOutboxIsFull) {
  script = [](Sum&, Context& context) -> Reply {
    if (context.id() == "b") co_return Status(Errc::overloaded);
    context.entity("sum", "b").tell("run").check();
    const std::string megabyte(1'000'000, 'x');
    for (int i = 0; i < 70; ++i) context.entity("sum", "b").tell("add", megabyte).check();
    context.set_reminder("once", 1ms, "add", 5);
    co_return 0;
  };
  sum().ask<int>("run", Scripted{}, 20s).value();
  EXPECT_TRUE(eventually([&] { return get() == 5; }));
  EXPECT_EQ(sum().ask<int>("run", Scripted{}, 20s).error().code(), Errc::overloaded);
}

TEST_P(Durable, EraseKeepsOnlyTheRevision) {
  script = [](Sum&, Context& context) -> Reply {
    context.set_reminder("r", 1h, "add", 1);
    context.erase();
    co_return static_cast<int>(context.revision());
  };
  for (int i = 0; i < 5; ++i) sum().tell("add", 1).check();
  EXPECT_EQ(sum().ask<int>("run").value(), 5);
  EXPECT_TRUE(!stored().state.data && stored().events.empty() && stored().reminders.empty());
  EXPECT_EQ(sum().ask<int>("add", 1).value(), 1);
  restart();
  EXPECT_EQ(get(), 1);
  EXPECT_EQ(stored().revision, 7U);
}

TEST_P(Durable, UpgradesOldDataAndNeverStartsEmpty) {
  for (int i = 0; i < 5; ++i) sum().ask<int>("add", 1).value();
  options_.durability.version = 2;
  restart();
  EXPECT_EQ(sum().ask<int>("add", 1).error().code(), Errc::recovery_failed);
  options_.upgrade = [](StoredKind kind, std::uint32_t /*version*/, std::string_view bytes) {
    if (kind == StoredKind::event) return std::string(pack(100 * unpack<int>(bytes).value()));
    auto state = unpack<Sum::Saved>(bytes).value();
    state.first *= 100;
    return std::string(pack(state));
  };
  restart();
  EXPECT_EQ(sum().ask<int>("add", 1).value(), 501);
  restart();
  EXPECT_EQ(get(), 501);
  options_.durability.version = 1;
  restart();
  EXPECT_EQ(sum().ask<int>("add", 1).error().code(), Errc::recovery_failed);
  EXPECT_EQ(stored().revision, 6U);
}

TEST_P(Durable, KeepsALargeStateThroughAChangeOfPersistence) {
  script = [](Sum& self, Context& context) -> Reply {
    const auto size = static_cast<int>(
        std::exchange(self.ballast, std::vector(100'000, std::string(100, 'x'))).size());
    for (int i = 0; i < 4; ++i) context.emit(1);
    co_return size;
  };
  // Under a sanitizer, one call on this state can outlast the default timeout.
  start(sum(), "run").get().value();
  start(sum(), "add", 1).get().value();
  options_.persistence =
      options_.persistence == Persistence::state ? Persistence::events : Persistence::state;
  restart();
  EXPECT_EQ(start(sum(), "run").get().value(), 100'000);
  EXPECT_EQ(start(sum(), "get").get().value(), 9);
}

TEST_P(Durable, AHandlerMayBlockForLongerThanTheLease) {
  lease_time_ = 1s;
  restart();
  script = [](Sum& self, Context& context) -> Reply {
    std::this_thread::sleep_for(1200ms);
    context.emit(1);
    co_return self.total;
  };
  EXPECT_EQ(sum().ask<int>("run").value(), 1);
}

TEST_P(Durable, ABlockingAskWorksInThePoolOnly) {
  script = [](Sum&, Context& context) -> Reply {
    const Result<int> reply = context.entity("sum", "b").ask<int>("add", 3);
    context.emit(1);
    co_return reply ? *reply : static_cast<int>(reply.error().code());
  };
  EXPECT_EQ(sum().ask<int>("run").value(),
            std::get<1>(GetParam()) > 0 ? 3 : static_cast<int>(Errc::would_deadlock));
}

TEST_P(Durable, ALeaveCommitsTheAcceptedTells) {
  for (int i = 0; i < 2000; ++i) sum(std::to_string(i % 100)).tell("add", 1).check();
  node_->leave(20s).check();
  for (int i = 0; i < 100; ++i) ASSERT_EQ(stored(std::to_string(i)).revision, 20U);
}

TEST_P(Durable, RememberedEntitiesRestartUnlessPassivated) {
  options_.remember = true;
  restart();
  for (const char* id : {"a", "b"}) EXPECT_EQ(get(id), 0);
  EXPECT_TRUE(sum("b").passivate().value());
  node_->flush().check();
  restart();
  EXPECT_TRUE(eventually([&] {
    const auto active = node_->control().entities("sum").value().entities;
    return active.size() == 1 && active[0].id == "a";
  }));
}

INSTANTIATE_TEST_SUITE_P(All, Durable,
                         testing::Combine(testing::Values(Persistence::state, Persistence::events),
                                          testing::Values(0U, 2U)));

TEST(DurableType, IsRefusedIfItCannotWork) {
  Node node = Node::start({.listen = "tcp://127.0.0.1:0"}).value();
  const auto says = [](const Status& status, const char* text) {
    EXPECT_EQ(status.code(), Errc::invalid_argument);
    EXPECT_NE(status.text().find(text), std::string::npos) << status.text();
  };
  const TypeOptions state{.persistence = Persistence::state};
  says(node.host<Sum>("a", state, on<int>("add")), "no store");
  says(node.host<Sum>("a", TypeOptions{.remember = true}, on<int>("add")), "no store");
  says(node.host<Sum>("a", state, on<int>("add").reentrant()), "reentrant");
  says(node.host<Plain>("a", state, on<int>("add")), "`save`");
  says(node.host<Plain>("a", TypeOptions{.persistence = Persistence::events}, on<int>("add")),
       "StoredEvent");
}

}  // namespace

}  // namespace shardbus::test

// Rejections, cancellation, the context, limits and bounded stops, for C++ entities.
#include "durable_fixture.hpp"

namespace shardbus::test {

namespace {

using Text = Task<Result<std::string>>;

struct Desk;
struct DeskScript {
  std::function<Text(Desk&, Context&, std::string)> run;
  std::function<Task<>(Context&)> start, stop;
};
DeskScript desk_script;

struct Desk {
  [[nodiscard]] int save() const { return total; }
  void load(int saved) { total = saved; }
  static Task<> on_activate(Context& context) {
    if (desk_script.start) co_await desk_script.start(context);
  }
  static Task<> on_deactivate(Context& context) {
    if (desk_script.stop) co_await desk_script.stop(context);
  }
  Text handle(const std::string& text, Context& context) {
    return desk_script.run(*this, context, text);
  }
  int handle(const int& amount) {
    total += amount;
    if (amount < 0) throw Rejected("negative", amount);
    return total;
  }
  int total = 0;
};

// Suspends handlers until the test opens it.
class Turnstile {
 public:
  Task<> pass(Context& context) {
    const auto enter = [this](const Completion<>& done) {
      const std::lock_guard lock(mutex_);
      open_ ? done() : waiting_.push_back(done);
      ++entered;
    };
    co_await context.callback(enter);
  }
  void open() {
    const std::lock_guard lock(mutex_);
    open_ = true;
    for (const Completion<>& done : std::exchange(waiting_, {})) done();
  }
  std::atomic<int> entered{0};

 private:
  std::mutex mutex_;
  bool open_ = false;
  std::vector<Completion<>> waiting_;
};

// The parameters are the persistence and the number of handler threads.
class Calling : public testing::TestWithParam<std::tuple<Persistence, std::uint32_t>> {
 protected:
  using Answer = std::future<Result<std::string>>;

  void SetUp() override {
    desk_script = {};
    desk_script.run = [this](Desk& desk, Context& context, std::string) -> Text {
      co_await turnstile_.pass(context);
      co_return std::to_string(desk.total);
    };
  }
  void boot(LifecycleOptions lifecycle = {}, milliseconds handoff_timeout = 60s) {
    NodeOptions options{
        .name = "a", .listen = "tcp://127.0.0.1:0", .workers = std::get<1>(GetParam())};
    options.handoff_timeout = handoff_timeout;
    options.log = [this](LogLevel level, std::string_view event, std::string_view) {
      if (level >= LogLevel::warn &&
          (event.starts_with("entity.") || event.starts_with("delivery.")))
        ++warnings_;
    };
    options.store.custom = std::make_shared<store::MemoryStore>(
        std::make_shared<store::MemoryDatabase>(
            [] { return std::chrono::system_clock::now().time_since_epoch() / 1ms; }),
        store::MemoryFaults{});
    node_.emplace(Node::start(options).value());
    lifecycle.slow_handler = 0ms;
    const TypeOptions type{.shard_count = 2,
                           .mailbox_messages = 10'000,
                           .lifecycle = lifecycle,
                           .persistence = std::get<0>(GetParam())};
    node_
        ->host<Desk>("desk", type, on<int>("add"), on<std::string>("run"),
                     on<std::string>("poll").cancellable(), on<std::string>("read").coalesced())
        .check();
    node_->wait_ready(20s).check();
    client_.emplace(Client::connect({.nodes = {node_->listen_address()}}).value());
  }
  EntityRef desk(const std::string& id = "a") { return client_->entity("desk", id); }
  static Answer start(const EntityRef& entity, const char* method, const std::string& text = {}) {
    const auto reply = std::make_shared<std::promise<Result<std::string>>>();
    entity.ask<std::string>(method, text, 30s, [reply](Result<std::string> result) {
      reply->set_value(std::move(result));
    });
    return reply->get_future();
  }
  std::uint64_t counter(const char* name) {
    return node_->control().stats().value().at(0).counters.at(name);
  }
  static bool durable() { return std::get<0>(GetParam()) != Persistence::none; }

  std::atomic<int> warnings_{0};
  Turnstile turnstile_;
  std::optional<Node> node_;
  std::optional<Client> client_;
};

TEST_P(Calling, ARejectionKeepsItsNameAndDetailsThroughNestedAsksAndIsNoFailure) {
  desk_script.run = [](Desk& desk, Context& context, std::string) -> Text {
    desk.total += 100;
    const EntityRef next = context.entity("desk", context.id() == "a" ? "b" : "c");
    const std::string none;
    if (context.id() == "a") co_return co_await next.ask_async<std::string>("run", none);
    const auto added = co_await next.ask_async<int>("add", -7);
    co_return std::to_string(added.value());
  };
  boot({.on_failure = OnFailure::restart});
  for (int attempt = 0; attempt < 2; ++attempt) {
    const auto reply = desk().with_retry().with_operation("once").ask<std::string>("run", "");
    ASSERT_THROW(reply.value(), Rejected);
    EXPECT_EQ(Rejected(reply.error()).reason(), "negative");
    EXPECT_EQ(Rejected(reply.error()).details<int>().value(), -7);
  }
  desk("c").tell("add", -1).check();
  EXPECT_EQ(desk("c").ask<int>("add", 0).value(), durable() ? 0 : -8);
  EXPECT_EQ(desk().ask<int>("add", 0).value(), durable() ? 0 : 100);
  EXPECT_EQ(counter("rejections"), 5U);
  for (const char* name : {"handler_failures", "errors_answered", "restarts", "tells_dropped"})
    EXPECT_EQ(counter(name), 0U) << name;
  EXPECT_EQ(warnings_, 0);
  EXPECT_THROW(throw Rejected("two\nlines"), std::invalid_argument);
}

TEST_P(Calling, NoneOfAThousandCancelledAsksStarts) {
  boot();
  Answer running = start(desk(), "run");
  ASSERT_TRUE(eventually([&] { return turnstile_.entered == 1; }));
  std::stop_source stop;
  const std::array callers{desk().with_retry().with_cancellation(stop.get_token()),
                           node_->entity("desk", "a").with_cancellation(stop.get_token())};
  std::vector<Answer> answers(1000);
  for (std::size_t i = 0; i < answers.size(); ++i) answers[i] = start(callers[i % 2], "run");
  ASSERT_TRUE(eventually([&] { return counter("delivered") > 510; }));
  stop.request_stop();
  for (const EntityRef& caller : callers) answers.push_back(start(caller, "run"));
  for (Answer& answer : answers) ASSERT_EQ(answer.get().error().code(), Errc::cancelled);
  desk("b").ask<int>("add", 0).value();
  turnstile_.open();
  EXPECT_TRUE(running.get());
  desk().ask<int>("add", 0).value();
  EXPECT_EQ(turnstile_.entered, 1);
}

TEST_P(Calling, ARunningHandlerIsSignalledUnlessARepeatWaitsForIt) {
  std::atomic<int> signalled{0};
  desk_script.run = [&](Desk&, Context& context, std::string) -> Text {
    const std::stop_callback note(context.stop_token(), [&] { ++signalled; });
    co_await turnstile_.pass(context);
    co_return std::string("done");
  };
  boot();
  std::stop_source stop;
  start(desk("a").with_cancellation(stop.get_token()), "poll");
  start(desk("b").with_operation("x").with_cancellation(stop.get_token()), "poll");
  Answer repeat = start(desk("b").with_operation("x"), "poll");
  ASSERT_TRUE(eventually([&] { return turnstile_.entered == 2; }));
  stop.request_stop();
  ASSERT_TRUE(eventually([&] { return counter("cancellations") == 2 && signalled > 0; }));
  turnstile_.open();
  EXPECT_EQ(repeat.get().value(), "done");
  EXPECT_EQ(signalled, 1);
}

TEST_P(Calling, TheContextNamesTheCallerAndTheMessage) {
  std::promise<std::string> told;
  desk_script.run = [&](Desk&, Context& context, std::string text) -> Text {
    const EntityRef other = context.entity("desk", "b");
    const std::string from =
        context.caller() ? context.caller()->type + ":" + context.caller()->id : "nobody";
    if (text == "id") co_return context.message_id();
    if (text == "told") told.set_value(from);
    if (text != "call") co_return from;
    other.tell("run", "told").check();
    co_return co_await other.ask_async<std::string>("run", from);
  };
  boot();
  EXPECT_EQ(desk().ask<std::string>("run", "").value(), "nobody");
  EXPECT_EQ(desk().ask<std::string>("run", "call").value(), "desk:a");
  EXPECT_EQ(told.get_future().get(), "desk:a");
  EXPECT_EQ(desk("a/1").with_operation("o 7").ask<std::string>("run", "id").value(),
            "desk/a%2F1/o%207");
  EXPECT_NE(desk().ask<std::string>("run", "id").value(),
            desk().ask<std::string>("run", "id").value());
}

TEST_P(Calling, NoMoreHandlersRunThanMaxConcurrencyEvenIfTheyAskEachOther) {
  std::atomic<int> running{0}, beyond{0};
  desk_script.run = [&](Desk&, Context& context, std::string other) -> Text {
    if (++running > 8) ++beyond;
    co_await turnstile_.pass(context);
    co_await context.sleep(1ms);
    --running;
    const EntityRef next = context.entity("desk", other);
    const std::string none;
    if (other.empty()) co_return none;
    co_return co_await next.ask_async<std::string>("run", none);
  };
  boot({.max_concurrency = 8});
  std::vector<Answer> answers(60);
  for (std::size_t i = 0; i < answers.size(); ++i)
    answers[i] = start(node_->entity("desk", std::to_string(i % 30)), "run",
                       "shared" + std::to_string(i % 3));
  ASSERT_TRUE(eventually([&] { return counter("delivered") == 60 && turnstile_.entered >= 8; }));
  turnstile_.open();
  for (Answer& answer : answers) EXPECT_TRUE(answer.get());
  EXPECT_EQ(beyond, 0);
}

TEST_P(Calling, MaxConcurrencyLetsAnActivationHookAskItsOwnType) {
  desk_script.start = [](Context& context) -> Task<> {
    const EntityRef last = context.entity("desk", "c");
    if (context.id() == "b") (co_await last.ask_async<int>("add", 1)).value();
  };
  desk_script.run = [](Desk&, Context& context, std::string) -> Text {
    const EntityRef next = context.entity("desk", "b");
    const auto added = co_await next.ask_async<int>("add", 1);
    co_return std::to_string(added.value());
  };
  boot({.max_concurrency = 1});
  EXPECT_EQ(desk().ask<std::string>("run", "").value(), "1");
}

TEST_P(Calling, EqualReadsShareAnExecutionButNeverOneFromBeforeAWrite) {
  boot();
  const EntityRef local = node_->entity("desk", "a").with_retry();
  std::vector<Answer> answers(40);
  for (Answer& answer : answers) {
    answer = start(local, "read");
    ASSERT_TRUE(eventually([&] { return turnstile_.entered > 0; }));
  }
  answers.push_back(start(local, "read", "another"));
  ASSERT_TRUE(eventually([&] { return turnstile_.entered == 2; }));
  local.tell("add", 1).check();
  Answer later = start(local, "read");
  ASSERT_TRUE(eventually([&] { return counter("delivered") == 43; }));
  turnstile_.open();
  for (Answer& answer : answers) EXPECT_EQ(answer.get().value(), "0");
  EXPECT_EQ(later.get().value(), "1");
  EXPECT_EQ(turnstile_.entered, 4);
}

TEST_P(Calling, ThousandsOfLongAsksDoNotBlockAnother) {
  boot();
  for (int i = 0; i < 5000; ++i) start(desk(std::to_string(i % 10)), "run");
  EXPECT_EQ(desk().ask<int>("add", 1, 20s).value(), 1);
}

TEST_P(Calling, ADeactivationHookThatNeverEndsIsAbandoned) {
  desk_script.stop = [this](Context& context) { return turnstile_.pass(context); };
  boot({}, 100ms);
  desk().ask<int>("add", 1).value();
  desk().tell(kPassivateMethod).check();
  EXPECT_EQ(desk().ask<int>("add", 1).value(), durable() ? 2 : 1);
  EXPECT_EQ(counter("forced_stops"), 1U);
}

TEST_P(Calling, DeactivationHooksThatAskEachOtherComeToAnEnd) {
  std::atomic<int> hooks{0};
  desk_script.stop = [&](Context& context) -> Task<> {
    ++hooks;
    const EntityRef other = context.entity("desk", context.id() == "{s}a" ? "{s}b" : "{s}a");
    (void)co_await other.ask_async<int>("add", 1);
  };
  boot();
  for (const char* id : {"{s}a", "{s}b"}) desk(id).ask<int>("add", 1).value();
  EXPECT_TRUE(node_->leave(20s));
  EXPECT_LE(hooks, 8);
}

class CallingDurably : public Calling {};

TEST_P(CallingDurably, AReminderThatEachActivationSetsStillFires) {
  desk_script.start = [](Context& context) -> Task<> {
    context.set_periodic_reminder("tick", 100ms, "run", "");
    context.set_reminder("renewal", 24h * 3650, "add", 1);
    co_return;
  };
  turnstile_.open();
  boot({.idle_timeout = 10ms});
  desk().activate().value();
  EXPECT_TRUE(eventually([&] { return turnstile_.entered >= 2; }));
  // Activations that come more often than its period do not put it off.
  EXPECT_TRUE(eventually(
      [&] { return desk().passivate() && desk().activate() && turnstile_.entered >= 5; }));
}

INSTANTIATE_TEST_SUITE_P(Hosts, Calling,
                         testing::Values(std::tuple(Persistence::none, 0U),
                                         std::tuple(Persistence::none, 2U),
                                         std::tuple(Persistence::state, 0U)));
INSTANTIATE_TEST_SUITE_P(Hosts, CallingDurably,
                         testing::Values(std::tuple(Persistence::state, 2U)));

}  // namespace

}  // namespace shardbus::test

// What only C++ entities have; lifecycle_test.py covers what all backends share.
#include <gtest/gtest.h>
#include <atomic>
#include <future>
#include <latch>
#include <mutex>
#include <thread>

#include "shardbus/shardbus.hpp"

namespace shardbus {

namespace {

using namespace std::chrono_literals;

// Set by each test, so that one entity type serves them all.
std::function<Task<int>(Context&)> waiting_body;
std::function<int(Context&)> plain_body;
std::atomic<int> deactivated{0};

struct Wait {};
struct Plain {};
struct ReplyFirst {};
struct Line {
  int amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};
struct Order {
  std::vector<Line> lines;
  MSGPACK_DEFINE_MAP(lines)
};
struct Poison {
  void msgpack_unpack(const msgpack::object& object) {
    if (object == 1) throw std::runtime_error("poison");
    if (object == 2) throw std::bad_alloc();
    if (object == 3) throw 42;
  }
  int unused = 0;  // a message without fields is not decoded
};

struct Scripted {
  Task<int> handle(const Wait& /*message*/, Context& context) { return waiting_body(context); }
  int handle(const Plain& /*message*/, Context& context) { return plain_body(context); }
  Task<> handle(const ReplyFirst& /*message*/, Context& context, const ReplyPort<int>& port) {
    co_await context.sleep(1ms);
    (void)port.answer(1);
    count = co_await waiting_body(context);
  }
  int handle(const Poison& /*message*/) { return ++count; }
  std::size_t handle(const Order& order) { return order.lines.size(); }
  Task<std::vector<Result<int>>> handle(const std::vector<Line>& lines, Context& context) {
    co_await context.sleep(20ms);
    std::vector<Result<int>> replies;
    for (const Line& line : lines) {
      if (line.amount < 0) replies.emplace_back(Status(Errc::invalid_argument, "negative"));
      if (line.amount > 0) replies.emplace_back(count += line.amount);
    }
    co_return replies;
  }
  int count = 0;
};

struct Flushing {
  void on_deactivate(Context& /*context*/, StopReason /*reason*/) { ++deactivated; }
};

// The parameter is the number of handler threads.
class Tasks : public testing::TestWithParam<std::uint32_t> {
 protected:
  Tasks() {
    node_
        .host<Scripted>("s", on<Wait>("wait"), on<Plain>("plain"), on<ReplyFirst>("early"),
                        on<Poison>("count"), on<Order>("order").strict(), on_batch<Line>("lines"))
        .check();
    node_.wait_ready(30s).check();
  }
  template <class M = Wait>
  std::future<Result<int>> send(const std::string& id, const char* method, const M& message = {},
                                milliseconds timeout = 30s) {
    auto promise = std::make_shared<std::promise<Result<int>>>();
    auto future = promise->get_future();
    node_.entity("s", id).ask<int>(method, message, timeout, [promise](Result<int> reply) {
      promise->set_value(std::move(reply));
    });
    return future;
  }
  bool logged(std::string_view text) {
    const std::lock_guard lock(mutex_);
    return log_.find(text) != std::string::npos;
  }

  std::mutex mutex_;
  std::string log_;
  Node node_ = Node::start({.listen = "tcp://127.0.0.1:0",
                            .workers = GetParam(),
                            .log =
                                [this](LogLevel, std::string_view event, std::string_view text) {
                                  const std::lock_guard lock(mutex_);
                                  log_.append(event).append(" ").append(text).append("\n");
                                }})
                   .value();
};

TEST_P(Tasks, BlockingWorkRunsInParallelAndRethrows) {
  std::latch all(20);
  waiting_body = [&](Context& context) -> Task<int> {
    co_await context.blocking([&] { all.arrive_and_wait(); });
    co_return co_await context.blocking([&] { return std::stoi(std::string(context.id())); });
  };
  std::vector<std::future<Result<int>>> calls;
  while (calls.size() < 19) calls.push_back(send(std::to_string(calls.size()), "wait"));
  EXPECT_EQ(send("no number", "wait").get().error().code(), Errc::handler_failed);
  int expected = 0;
  for (auto& call : calls) EXPECT_EQ(call.get().value(), expected++);
}

TEST_P(Tasks, ACallbackMayComeAtOnceLaterOrNever) {
  std::promise<Completion<int>> handed;
  waiting_body = [&](Context& context) -> Task<int> {
    co_await context.callback([](const Completion<>& done) { done(); });
    co_return co_await context.callback<int>([&](Completion<int> done) {
      if (context.id() == "later") handed.set_value(std::move(done));
    });
  };
  auto future = handed.get_future();
  auto later = send("later", "wait");
  const Completion<int> done = future.get();
  done(7);
  done(8);
  EXPECT_EQ(later.get().value(), 7);
  EXPECT_NE(send("never", "wait").get().error().text().find("Completion"), std::string::npos);
}

TEST_P(Tasks, StoppingDestroysSuspendedHandlers) {
  std::promise<Completion<>> handed;
  const auto token = std::make_shared<int>();
  waiting_body = [&](Context& context) -> Task<int> {
    const std::shared_ptr<const int> held = token;
    co_await context.callback([&](Completion<> done) { handed.set_value(std::move(done)); });
    co_return ++*token;
  };
  auto future = handed.get_future();
  auto call = send("x", "wait");
  const Completion<> done = future.get();
  node_.stop();
  done();
  EXPECT_EQ(call.get().error().code(), Errc::unknown_outcome);
  EXPECT_EQ(token.use_count(), 1);
  EXPECT_EQ(*token, 0);
}

Task<int> count_after(Context& context, milliseconds delay) {
  if (delay == 0ms) co_return 0;
  co_await context.sleep(delay);
  co_return (co_await context.entity("s", "counter").ask_async<int>("count")).value();
}

TEST_P(Tasks, TasksComposeInLoopsAndConcurrently) {
  waiting_body = [](Context& context) -> Task<int> {
    int sum = 0;
    for (int i = 0; i < 200'000; ++i) sum += co_await count_after(context, 0ms);
    std::vector<Task<int>> tasks;
    while (tasks.size() < 500) tasks.push_back(count_after(context, 100ms));
    for (const int count : co_await when_all(std::move(tasks))) sum += count;
    co_return sum;
  };
  EXPECT_EQ(send("x", "wait").get().value(), 500 * 501 / 2);
}

TEST_P(Tasks, AHandlerThatHasRepliedMayAskItsCaller) {
  waiting_body = [](Context& context) -> Task<int> {
    const bool caller = context.id() == "a";
    const EntityRef other = context.entity("s", caller ? "b" : "a");
    const auto reply = co_await other.ask_async<int>(caller ? "early" : "count");
    co_return reply.value_or(-100);
  };
  EXPECT_EQ(send("a", "wait").get().value(), 1);
  EXPECT_EQ(node_.entity("s", "b").ask<int>("count").value(), 2);
}

TEST_P(Tasks, B3ABlockingAskWorksOnEveryLane) {
  plain_body = [](Context& context) {
    const std::string id(context.id());
    const auto reply = context.entity("s", id == "self" ? id : id + "+")
                           .ask<int>(id.ends_with("++") ? "count" : "plain", {}, 30s);
    return reply ? *reply : -static_cast<int>(reply.error().code());
  };
  const auto failure = [](Errc code) {
    return -static_cast<int>(GetParam() == 0 ? Errc::would_deadlock : code);
  };
  std::vector<std::future<Result<int>>> calls;
  while (calls.size() < 400) calls.push_back(send(std::to_string(calls.size()), "plain"));
  for (auto& call : calls) EXPECT_EQ(call.get().value(), GetParam() == 0 ? failure({}) : 1);
  EXPECT_EQ(send("self", "plain").get().value(), failure(Errc::call_cycle));
}

TEST_P(Tasks, B8AsksThatExpireBehindABlockingHandlerDoNotStart) {
  std::promise<void> started;
  std::atomic<bool> expired = false;
  plain_body = [&](Context&) {
    started.set_value();
    expired.wait(false);
    std::this_thread::sleep_for(1200ms);  // long enough to be logged as slow
    return 0;
  };
  auto running = started.get_future();
  // Publishes `plain_body` to the node; the thread sanitizer sees no ordering through a socket.
  EXPECT_TRUE(node_.entity("s", "x").activate().value());
  const Client client = Client::connect({.nodes = {node_.listen_address()}}).value();
  client.entity("s", "x").tell("plain").check();
  running.wait();
  auto local = send("x", "count", 0, 100ms);
  EXPECT_FALSE(client.entity("s", "x").ask<int>("count", 0, 100ms));
  expired = true;
  expired.notify_all();
  EXPECT_FALSE(local.get());
  EXPECT_EQ(client.entity("s", "x").ask<int>("count").value(), 1);
  EXPECT_TRUE(logged("type=s id=x method=plain ms="));
}

TEST_P(Tasks, B13MistakesAreNamed) {
  using Misspelt = std::map<std::string, std::vector<std::map<std::string, int>>>;
  EXPECT_EQ(send("x", "order", Order{{{1}, {2}}}).get().value(), 2);
  EXPECT_EQ(send("x", "order", Misspelt{{"lines", {{{"amuont", 1}}}}}).get().error().message(),
            "decode_failed: unknown key \"lines.amuont\"; expected: amount");
  (void)node_.host<Flushing>("bad", {.lifecycle = {.idle_timeout = -1ms}});
  EXPECT_TRUE(logged("type=bad error=invalid_argument: idle_timeout ms is -1"));
  EXPECT_EQ(node_.entity("s", "x").with_operation("").tell("count").code(), Errc::invalid_argument);
}

TEST_P(Tasks, H059APoisonMessageFailsAlone) {
  std::vector<std::future<Result<int>>> calls(1000);
  for (std::size_t i = 0; i < calls.size(); ++i) {
    calls[i] = send(std::to_string(i % 10), "count", i % 300 == 0 ? i / 300 : 0);
  }
  std::vector<Errc> errors;
  for (auto& call : calls) {
    if (const auto reply = call.get(); !reply) errors.push_back(reply.error().code());
  }
  EXPECT_EQ(errors, (std::vector{Errc::decode_failed, Errc::decode_failed, Errc::handler_failed}));
  EXPECT_EQ(send("0", "count", 0).get().value(), 98);
  EXPECT_TRUE(logged("type=s id=0 method=count error="));
}

TEST_P(Tasks, EachMessageOfABatchHasItsOwnOutcome) {
  auto first = send("x", "lines", Line{1});
  auto undecodable = send("x", "lines", 5);
  auto refused = send("x", "lines", Line{-1});
  EXPECT_EQ(send("x", "lines", Line{2}).get().value(), 3);
  EXPECT_EQ(first.get().value(), 1);
  EXPECT_EQ(undecodable.get().error().code(), Errc::decode_failed);
  EXPECT_EQ(refused.get().error().code(), Errc::invalid_argument);
  EXPECT_NE(send("x", "lines", Line{0}).get().error().text().find("0 replies for 1"),
            std::string::npos);
}

TEST_P(Tasks, TheLastNodeRunsDeactivationHooksWhenItLeaves) {
  deactivated = 0;
  node_.host<Flushing>("f").check();
  for (int i = 0; i < 100; ++i)
    EXPECT_TRUE(node_.entity("f", std::to_string(i)).activate().value());
  node_.leave(30s).check();
  EXPECT_EQ(deactivated, 100);
}

INSTANTIATE_TEST_SUITE_P(Threads, Tasks, testing::Values(0U, 1U, 8U));

}  // namespace

}  // namespace shardbus

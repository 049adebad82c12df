// Slow handlers: what a leave does with their backlog, and which thread they hold up.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <optional>
#include <shardbus/shardbus.hpp>
#include <string>
#include <thread>

namespace backlog_test {
namespace {

using namespace std::chrono_literals;
using shardbus::Errc;
using shardbus::Node;
using shardbus::on;
using shardbus::Status;

std::atomic<int> handled;
std::atomic<bool> released;
thread_local int handled_here = 0;

struct Count {};
struct Wait {};
struct Spin {};
struct Job {
  static void handle(const Count& /*message*/) {
    ++handled_here;
    ++handled;
  }
  static void handle(const Spin& /*message*/) {
    std::this_thread::sleep_for(20ms);  // the work itself
    ++handled;
  }
  static shardbus::Task<void> handle(const int& ms, shardbus::Context& context) {
    co_await context.sleep(std::chrono::milliseconds(ms));
    ++handled;
  }
  static shardbus::Task<void> handle(const Wait& /*message*/, shardbus::Context& context) {
    while (!released) co_await context.sleep(1ms);
  }
};

class SlowHandlers : public testing::Test {
 protected:
  SlowHandlers() {
    handled = handled_here = 0;
    released = false;
    options_.listen = "tcp://127.0.0.1:0";
    options_.log = [](shardbus::LogLevel, std::string_view, std::string_view) {};
  }
  Node host() {
    Node node = Node::start(options_).value();
    node.host<Job>("job", type_, on<Count>("count"), on<int>("work"), on<Wait>("wait"),
                   on<Spin>("spin"))
        .check();
    node.wait_ready(20s).check();
    node.entity("job", "x").activate(20s).value();
    return node;
  }
  Node found_cluster() {
    Node node = Node::start(options_).value();
    options_.seeds = {node.listen_address()};
    return node;
  }
  static void queue(const Node& node, int tells, int ms) {
    for (int i = 0; i < tells; ++i) node.entity("job", "x").tell("work", ms).check();
  }

  shardbus::NodeOptions options_;
  shardbus::TypeOptions type_{.shard_count = 2};
};

// Longer than the lease of a strict type, which only a member has.
TEST_F(SlowHandlers, TheLastNodeHandlesItsBacklog) {
  type_.consistency = shardbus::Consistency::strict;
  Node node = host();
  queue(node, 15, 100);
  EXPECT_EQ(node.leave(60s).text(), "");
  EXPECT_EQ(handled, 15);
}

TEST_F(SlowHandlers, TheOnlyHostOfATypeHandlesItsBacklog) {
  const Node stays = found_cluster();
  Node node = host();
  queue(node, 12, 100);
  EXPECT_EQ(node.leave(60s).text(), "");
  EXPECT_EQ(handled, 12);
}

TEST_F(SlowHandlers, ALeaveCountsWhatItCouldNotHandle) {
  Node node = host();
  queue(node, 7, 3'600'000);
  const Status left = node.leave(200ms);
  EXPECT_EQ(left.code(), Errc::timeout);
  EXPECT_THAT(left.text(), testing::HasSubstr("7 of the accepted messages"));
}

TEST_F(SlowHandlers, ALeaveCountsWhatEndedWithItsShard) {
  const Node stays = found_cluster();
  Node node = host();
  queue(node, 7, 3'600'000);
  EXPECT_THAT(node.leave(3s).text(), testing::HasSubstr("7 of the accepted messages"));
}

TEST_F(SlowHandlers, ABurstOfInlineHandlersDoesNotOutlastTheDeadline) {
  Node node = host();
  const shardbus::EntityRef job = node.entity("job", "x");
  // While a callback has the node's lock, the tells of another thread pile up in its inbox.
  job.ask<void>("count", Count{}, 20s, [&](const shardbus::Result<void>& /*reply*/) {
    std::thread([&] {
      for (int i = 0; i < 500; ++i) job.tell("spin", Spin{}).check();
    }).join();
    released = true;
    released.notify_one();
  });
  released.wait(false);
  EXPECT_EQ(node.leave(100ms).code(), Errc::timeout);
  EXPECT_LT(handled, 500);
}

TEST_F(SlowHandlers, ACallbackMayStartALeaveWhoseEndDestroysTheNode) {
  std::optional<Node> node = host();
  const shardbus::EntityRef other = node->entity("job", "y");
  node->entity("job", "x").tell("wait", Wait{}).check();
  queue(*node, 3, 1);
  std::promise<Status> left;
  std::future<Status> outcome = left.get_future();
  other.ask<void>("count", Count{}, 20s, [&](const shardbus::Result<void>& /*reply*/) {
    node->leave_async(60s, [&node, left = std::move(left)](Status status) mutable {
      node.reset();
      left.set_value(std::move(status));
    });
    released = true;
  });
  EXPECT_EQ(outcome.get().code(), Errc::ok);
  EXPECT_EQ(handled, 4);
}

TEST_F(SlowHandlers, TheDestructorCutsALeaveShort) {
  Status left;
  {
    Node node = host();
    queue(node, 1, 3'600'000);
    node.leave_async(1h, [&](Status status) { left = std::move(status); });
    while (node.entity("job", "y").ask<void>("count", Count{}, 20s)) std::this_thread::yield();
  }
  EXPECT_EQ(left.code(), Errc::stopped);
}

TEST_F(SlowHandlers, AnOptionKeepsHandlersAndCallbacksOffTheCaller) {
  options_.run_on_caller = false;
  const Node node = host();
  const shardbus::EntityRef job = node.entity("job", "x");
  for (int i = 0; i < 50; ++i) {
    job.tell("count", Count{}).check();
    job.ask<void>("count", Count{}, 20s, [](const shardbus::Result<void>&) { ++handled_here; });
    ASSERT_TRUE(job.ask<void>("count", Count{}, 20s));
  }
  EXPECT_EQ(handled, 150);
  EXPECT_EQ(handled_here, 0);
}

TEST_F(SlowHandlers, ThatOptionKeepsBackpressure) {
  options_.run_on_caller = false;
  options_.buffered_messages = 1024;
  Node node = host();
  const shardbus::EntityRef job = node.entity("job", "x");
  job.tell("wait", Wait{}).check();
  int accepted = 0;
  while (job.tell("count", Count{})) {
    ASSERT_LT(++accepted, 10'000);
    if (accepted % 100 == 0) node.flush(20s).check();
  }
  released = true;
  job.tell_wait("count", Count{}, 20s).check();
  node.leave(60s).check();
  EXPECT_EQ(handled, accepted + 1);
}

}  // namespace
}  // namespace backlog_test

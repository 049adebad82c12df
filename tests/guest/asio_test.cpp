// Calls as asio operations.
#include <gtest/gtest.h>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/bind_executor.hpp>
#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>
#include <shardbus/asio.hpp>
#include <shardbus/define.hpp>
#include <shardbus/testing.hpp>

namespace guest_asio_test {
namespace {

using namespace std::chrono_literals;
using shardbus::async_ask;
using shardbus::Errc;
using shardbus::on;
using shardbus::Result;

struct Get {};
struct Hold {};
struct Release {};

struct Tally {
  int handle(const int& amount) { return total += amount; }
  [[nodiscard]] int handle(const Get& /*message*/) const { return total; }
  void handle(const Hold& /*message*/, shardbus::ReplyPort<int> port) {
    held.push_back(std::move(port));
  }
  int handle(const Release& /*message*/) {
    for (auto& port : held) EXPECT_TRUE(port.answer(total).ok());
    return static_cast<int>(held.size());
  }

  int total = 0;
  std::vector<shardbus::ReplyPort<int>> held;
};

struct Asio : testing::Test {
  Asio() {
    cluster.host<Tally>("tally", on<int>("add"), on<Get>("get").read_only(), on<Hold>("hold"),
                        on<Release>("release"));
  }

  // A handler that can only be moved.
  auto token() {
    auto note = [this, only_moves = std::unique_ptr<int>()](const Result<int>& result) {
      EXPECT_TRUE(io.get_executor().running_in_this_thread());
      outcomes.push_back(result ? Errc::ok : result.error().code());
    };
    return asio::bind_cancellation_slot(cancel.slot(), asio::bind_executor(io, std::move(note)));
  }
  void expect_outcome(Errc code) {
    EXPECT_TRUE(outcomes.empty());
    io.run();
    EXPECT_EQ(outcomes, std::vector{code});
    EXPECT_FALSE(cancel.slot().has_handler());
  }

  asio::io_context io;
  asio::cancellation_signal cancel;
  std::vector<Errc> outcomes;
  shardbus::TestCluster cluster;
  shardbus::EntityRef tally = cluster.entity("tally", "a");
};

// A caller may define a type that is hosted without a definition.
struct TypedTally {
  static constexpr auto kDefinition = shardbus::define("tally", shardbus::method<int, int>("add"),
                                                       shardbus::method<Hold, int>("hold"));
};

TEST_F(Asio, TypedCallsKnowTheirMethodAndCanBeCancelled) {
  const auto typed = cluster.entity<TypedTally>("a").with_retry();
  shardbus::async_enqueue(typed, 2, asio::use_future).get().value();
  cluster.settle();
  EXPECT_EQ(async_ask(typed, 3, asio::use_future).get().value(), 5);
  async_ask(typed, Hold{}, 60s, token());
  cancel.emit(asio::cancellation_type::terminal);
  expect_outcome(Errc::cancelled);
}

asio::awaitable<int> add_and_follow(shardbus::EntityRef tally) {
  auto totals = tally.watch<int>("get");
  auto later = async_ask<int>(tally, std::string("add"), 2, asio::use_awaitable);
  const auto before = co_await shardbus::async_next(totals, asio::use_awaitable);
  EXPECT_EQ(before.value(), 0);
  const auto added = co_await std::move(later);
  const auto after = co_await shardbus::async_next(totals, asio::use_awaitable);
  co_return added.value() + after.value();
}

TEST_F(Asio, ACoroutineStartsACallWhenItAwaitsIt) {
  auto sum = asio::co_spawn(io, add_and_follow(tally), asio::use_future);
  io.run();
  EXPECT_EQ(sum.get(), 4);
}

TEST_F(Asio, FuturesWork) {
  EXPECT_TRUE(shardbus::async_enqueue(tally, "add", 5, asio::use_future).get());
  cluster.settle();
  EXPECT_EQ(async_ask<int>(tally, "get", Get{}, asio::use_future).get().value(), 5);
}

TEST_F(Asio, AnImmediateRefusalGoesThroughTheExecutor) {
  async_ask<int>(cluster.entity("", "a"), "get", Get{}, token());
  expect_outcome(Errc::invalid_argument);
}

TEST_F(Asio, ACancellationEndsAnAsk) {
  async_ask<int>(tally, "hold", Hold{}, 60s, token());
  cancel.emit(asio::cancellation_type::partial);
  expect_outcome(Errc::cancelled);
}

TEST_F(Asio, ATotalCancellationIsIgnoredAndTheLoopWaits) {
  async_ask<int>(tally, "hold", Hold{}, 60s, token());
  cancel.emit(asio::cancellation_type::total);
  io.poll();
  EXPECT_FALSE(io.stopped());
  EXPECT_EQ(tally.ask<int>("release", Release{}).value(), 1);
  expect_outcome(Errc::ok);
}

TEST_F(Asio, ADeadlineEndsAnAsk) {
  async_ask<int>(tally, "hold", Hold{}, 50ms, token());
  io.run();
  ASSERT_EQ(outcomes.size(), 1U);
  // The code says whether the handler had started by then.
  EXPECT_TRUE(outcomes[0] == Errc::timeout || outcomes[0] == Errc::expired) << outcomes[0];
}

TEST_F(Asio, ACancellationEndsAWatch) {
  auto totals = tally.watch<int>("get");
  EXPECT_EQ(totals.next().value(), 0);
  shardbus::async_next(totals, token());
  cancel.emit(asio::cancellation_type::terminal);
  expect_outcome(Errc::cancelled);
}

}  // namespace
}  // namespace guest_asio_test

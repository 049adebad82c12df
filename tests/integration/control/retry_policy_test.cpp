// What a retry policy sends, and what it reports.
#include <gmock/gmock.h>

#include <deque>
#include <future>

#include "integration/control/cluster.hpp"
#include "wire/headers.hpp"

namespace shardbus::test {
namespace {

// Fails attempts with the given errors, then answers 7.
struct Scripted final : Messenger {
  explicit Scripted(std::deque<Errc> script) : errors(std::move(script)) {}

  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    if (message.type == "$node") return deduplicates;
    if (message.type == "$delay") {
      backoffs.push_back(timeout);
      return Status(Errc::expired);
    }
    operations.emplace_back(wire::parse_headers(message.headers).operation.value_or(""));
    if (operations.size() > errors.size()) return std::string("\x07");
    const Status error(errors[operations.size() - 1]);
    return error.code() == Errc::invalid_argument ? error.with_cause(kCauseRowRefused) : error;
  }
  void ask(const Outgoing&, milliseconds, ReplyCallback) override { FAIL(); }
  Status tell(const Outgoing&) override { return {}; }
  Status answer(const ReplyAddress&, const ReplyView&) override { return {}; }

  std::deque<Errc> errors;
  Result<std::string> deduplicates = std::string("\xc3");
  std::vector<std::string> operations;
  std::vector<milliseconds> backoffs;
};

Errc outcome(const std::shared_ptr<Scripted>& via, const AskRetryPolicy& policy = {}) {
  return EntityRef(via, "total", "x").with_retry(policy).ask<void>("add").error().code();
}

std::shared_ptr<Scripted> failing(std::deque<Errc> errors) {
  return std::make_shared<Scripted>(std::move(errors));
}

TEST(RetryPolicy, EachCallHasOneIdAndBacksOff) {
  const auto via = failing({Errc::overloaded, Errc::unknown_outcome, Errc::timeout});
  EXPECT_EQ(outcome(via, {.backoff = 100ms, .backoff_max = 300ms}), Errc::ok);
  EXPECT_EQ(outcome(via), Errc::ok);
  const std::string id = via->operations[0];
  EXPECT_THAT(via->operations, testing::ElementsAre(id, id, id, id, testing::Ne(id)));
  EXPECT_LE(via->backoffs.at(0), 100ms);
  EXPECT_THAT(via->backoffs.at(2), testing::AllOf(testing::Ge(150ms), testing::Le(300ms)));
}

TEST(RetryPolicy, ASlotEndsWithAnUncertainLastAttempt) {
  for (const Errc error : {Errc::timeout, Errc::cancelled, Errc::overloaded, Errc::rejected}) {
    const auto via = failing({error});
    EXPECT_EQ(outcome(via, {.max_attempts = 1}), error);
    EXPECT_EQ(outcome(via), Errc::ok);
    const bool reused = via->operations[1].starts_with(via->operations[0].substr(0, 16));
    EXPECT_EQ(reused, error == Errc::overloaded || error == Errc::rejected)
        << Status(error).message();
  }
}

TEST(RetryPolicy, AGivenIdIsKeptInEitherOrder) {
  const auto via = failing({Errc::timeout});
  const EntityRef entity(via, "total", "x");
  entity.with_operation("a").with_retry().ask<void>("add").value();
  entity.with_retry().with_operation("b").ask<void>("add").value();
  EXPECT_THAT(via->operations, testing::ElementsAre("a", "a", "b"));
}

TEST(RetryPolicy, TheFinalErrorNeverDeniesAPossibleEffect) {
  EXPECT_EQ(outcome(failing({Errc::handler_failed})), Errc::handler_failed);
  EXPECT_EQ(outcome(failing({Errc::busy, Errc::overloaded}), {.max_attempts = 2}),
            Errc::overloaded);
  EXPECT_EQ(outcome(failing({Errc::timeout, Errc::overloaded}), {.max_attempts = 2}),
            Errc::timeout);
  EXPECT_EQ(outcome(failing({Errc::timeout, Errc::stopped})), Errc::timeout);
  EXPECT_EQ(outcome(failing({Errc::busy}), {.backoff = 1h, .backoff_max = 1h}), Errc::busy);
  EXPECT_EQ(outcome(failing({}), {.backoff = 0ms}), Errc::invalid_argument);
}

TEST(RetryPolicy, TheFinalErrorKeepsTheCauseThatEndedTheRetries) {
  const EntityRef entity(failing({Errc::timeout, Errc::invalid_argument}), "total", "x");
  const Status error = entity.with_retry().ask<void>("add").error();
  EXPECT_EQ(error.code(), Errc::timeout);
  EXPECT_EQ(error.cause(), kCauseRowRefused);
}

TEST(RetryPolicy, WithOldNodesOnlyCertainFailuresAreRepeated) {
  using Answer = Result<std::string>;
  for (const Answer& answer : {Answer(std::string("\xc2")), Answer(Status(Errc::no_such_method))}) {
    const auto via = failing({Errc::overloaded, Errc::unknown_outcome});
    via->deduplicates = answer;
    EXPECT_EQ(outcome(via), Errc::unknown_outcome);
    EXPECT_EQ(via->operations.size(), 2U);
  }
}

struct Slow {
  Task<int> handle(const int& amount, Context& context) {
    const int after = total += amount;
    co_await context.sleep(100ms);
    co_return after;
  }
  int total = 0;
};

struct Retries {
  static Task<Result<int>> handle(const int& amount, Context& context) {
    const EntityRef slow = context.entity("slow", "x").with_retry({.attempt_timeout = 20ms});
    co_return co_await slow.ask_async<int>("add", amount);
  }
};

TEST(RetryPolicy, BlockingAndAwaitedAsksOutlastTheirAttempts) {
  for (const std::uint32_t workers : {0U, 1U}) {
    Node node = start("a", nullptr, {.workers = workers});
    node.host<Slow>("slow", on<int>("add")).check();
    node.host<Retries>("retries", on<int>("add")).check();
    node.wait_ready(20s).check();
    const Client client = client_of(node, {.retry = AskRetryPolicy{.attempt_timeout = 20ms}});
    EXPECT_EQ(client.entity("slow", "x").ask<int>("add", 1).value(), 1);
    EXPECT_EQ(node.entity("retries", "x").ask<int>("add", 1).value(), 2);
    EXPECT_EQ(node.entity("slow", "x").ask<int>("add", 0).value(), 2);
  }
}

TEST(RetryPolicy, StoppingEndsABackoff) {
  Node node = start("a");
  node.wait_ready(20s).check();
  Client client = client_of(node);
  std::atomic<int> ended = 0;
  for (const EntityRef& entity : {client.entity("none", "x"), node.entity("none", "x")}) {
    entity.with_retry({.backoff = 1h, .backoff_max = 1h, .attempt_timeout = 1ms})
        .ask<int>("add", 1, 2h, [&](const Result<int>&) { ++ended; });
  }
  std::this_thread::sleep_for(150ms);
  EXPECT_EQ(ended, 0);
  client.stop();
  node.stop();
  EXPECT_EQ(ended, 2);
}

}  // namespace
}  // namespace shardbus::test

// Callers that are faster than what they call: what was accepted arrives, and the rest is refused
// to their face.
#include <gtest/gtest.h>

#include <future>
#include <shardbus/shardbus.hpp>
#include <string>
#include <thread>

namespace burst_test {
namespace {

using namespace std::chrono_literals;

struct Add {
  std::uint64_t amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};
struct Get {};
struct Counter {
  std::uint64_t total = 0;
  void handle(const Add& message) { total += message.amount; }
  std::uint64_t handle(const Get& /*message*/) const { return total; }
  std::uint64_t save() const { return total; }  // shards may still find their places
  void load(std::uint64_t value) { total = value; }
};

shardbus::Node start(const std::string& name, const std::vector<std::string>& seeds) {
  shardbus::NodeOptions options;
  options.name = name;
  options.listen = "tcp://127.0.0.1:0";
  options.seeds = seeds;
  options.log = [](shardbus::LogLevel, std::string_view, std::string_view) {};
  auto node = shardbus::Node::start(options).value();
  node.host<Counter>("counter", shardbus::on<Add>("add"), shardbus::on<Get>("get")).check();
  return node;
}

class Burst : public testing::Test {
 protected:
  // Tells two entities, one on each node as a rule, as fast as one thread can.
  template <class Caller>
  static void tell_and_count(Caller& caller) {
    constexpr std::uint64_t kTells = 200'000;
    std::vector<shardbus::EntityRef> entities;
    for (int i = 0; i < 8; ++i) entities.push_back(caller.entity("counter", std::to_string(i)));
    for (std::uint64_t i = 0; i < kTells; ++i) {
      const shardbus::EntityRef& entity = entities[i % entities.size()];
      for (;;) {
        const shardbus::Status told = entity.tell("add", Add{1});
        if (told.ok()) break;
        ASSERT_EQ(told.code(), shardbus::Errc::overloaded) << told.message();
        std::this_thread::yield();
      }
    }
    std::uint64_t handled = 0;
    for (const auto& entity : entities) {
      auto total = entity.template ask<std::uint64_t>("get", Get{}, 60s);
      while (!total && total.error().code() == shardbus::Errc::overloaded) {
        total = entity.template ask<std::uint64_t>("get", Get{}, 60s);
      }
      handled += total.value();
    }
    EXPECT_EQ(handled, kTells);
  }

  shardbus::Node first_ = start("first", {});
  shardbus::Node second_ = start("second", {first_.listen_address()});
};

TEST_F(Burst, ANodeLosesNoTellThatItAccepted) {
  first_.wait_ready(20s, 2).check();
  tell_and_count(first_);
}

TEST_F(Burst, AClientLosesNoTellThatItAccepted) {
  second_.wait_ready(20s, 2).check();
  auto client = shardbus::Client::connect({.nodes = {second_.listen_address()}}).value();
  tell_and_count(client);
}

TEST_F(Burst, AnAskThatExpiresBehindASlowCallbackIsNotSent) {
  second_.wait_ready(20s, 2).check();
  auto client = shardbus::Client::connect({.nodes = {second_.listen_address()}}).value();
  const shardbus::EntityRef counter = client.entity("counter", "c");
  std::promise<void> entered, released;
  std::promise<shardbus::Errc> outcome;
  counter.ask<std::uint64_t>("get", Get{}, 60s, [&](const auto& /*total*/) {
    entered.set_value();
    released.get_future().wait();
  });
  entered.get_future().wait();
  counter.ask<void>("add", Add{1}, 200ms, [&](const auto& done) {
    outcome.set_value(done ? shardbus::Errc::ok : done.error().code());
  });
  std::this_thread::sleep_for(210ms);  // its deadline
  released.set_value();
  EXPECT_EQ(outcome.get_future().get(), shardbus::Errc::expired);
  EXPECT_EQ(counter.ask<std::uint64_t>("get", Get{}, 60s).value(), 0U);
}

TEST_F(Burst, AnAskOfASlowCallbackHasItsWholeTimeout) {
  second_.wait_ready(20s, 2).check();
  auto client = shardbus::Client::connect({.nodes = {second_.listen_address()}}).value();
  const shardbus::EntityRef counter = client.entity("counter", "c");
  std::promise<shardbus::Errc> outcome;
  counter.ask<std::uint64_t>("get", Get{}, 60s, [&](const auto& /*total*/) {
    std::this_thread::sleep_for(2200ms);  // work that takes longer than the next timeout
    counter.ask<void>("add", Add{1}, 2s, [&](const auto& done) {
      outcome.set_value(done ? shardbus::Errc::ok : done.error().code());
    });
  });
  EXPECT_EQ(outcome.get_future().get(), shardbus::Errc::ok);
}

// Of 3,000 tells right before the end of a client often a third arrived.
TEST_F(Burst, AClientThatEndsHasSentWhatItTold) {
  constexpr std::uint64_t kTells = 3000;
  first_.wait_ready(20s, 2).check();
  for (int i = 0; i < 5; ++i) {
    const std::string id = "last words " + std::to_string(i);
    {
      auto client = shardbus::Client::connect({.nodes = {second_.listen_address()}}).value();
      for (std::uint64_t n = 0; n < kTells; ++n) client.entity("counter", id).tell("add", Add{1});
    }
    const auto total = [&] {
      return first_.entity("counter", id).ask<std::uint64_t>("get", Get{}, 60s).value();
    };
    // The client waits for its node only, and an ask of another sender can overtake the tells.
    const auto deadline = std::chrono::steady_clock::now() + 20s;
    while (total() < kTells && std::chrono::steady_clock::now() < deadline) {
    }
    EXPECT_EQ(total(), kTells);
  }
}

}  // namespace
}  // namespace burst_test

// What a node still has when it leaves.
#include <gtest/gtest.h>

#include <future>
#include <optional>
#include <shardbus/shardbus.hpp>
#include <string>
#include <thread>

namespace leave_test {
namespace {

using namespace std::chrono_literals;
using shardbus::Errc;

struct Wait {};
struct Open {};
// Answers who waits once it is open.
struct Gate {
  std::optional<shardbus::ReplyPort<int>> waiting;
  void handle(const Wait& /*message*/, shardbus::ReplyPort<int> port) { waiting = std::move(port); }
  void handle(const Open& /*message*/) {
    if (waiting) (void)waiting->answer(7);
  }
};

std::promise<void> begun;
std::promise<void> may_tell;
struct Teller {
  static bool handle(const Open& /*message*/, shardbus::Context& context) {
    begun.set_value();
    may_tell.get_future().wait();
    return context.entity("teller", "other").tell("nothing").ok();
  }
};

shardbus::Node start(const std::string& name, const std::vector<std::string>& seeds,
                     std::uint32_t workers = 0) {
  shardbus::NodeOptions options;
  options.workers = workers;
  options.name = name;
  options.listen = "tcp://127.0.0.1:0";
  options.seeds = seeds;
  options.log = [](shardbus::LogLevel, std::string_view, std::string_view) {};
  return shardbus::Node::start(options).value();
}

}  // namespace

TEST(Leave, WhatTheNodeHasAskedIsAnsweredFirst) {
  shardbus::Node stays = start("stays", {});
  stays.host<Gate>("gate", shardbus::on<Wait>("wait"), shardbus::on<Open>("open")).check();
  shardbus::Node leaves = start("leaves", {stays.listen_address()});
  ASSERT_TRUE(leaves.wait_ready(20s, 2).ok());
  const shardbus::EntityRef gate = leaves.entity("gate", "x");
  // Before it has heard of the type, it would leave with an ask that found nobody.
  ASSERT_TRUE(gate.ask<void>("open", Open{}, 20s).has_value());
  std::promise<shardbus::Result<int>> answer;
  gate.ask<int>("wait", Wait{}, 20s,
                [&](shardbus::Result<int> result) { answer.set_value(std::move(result)); });
  std::future<shardbus::Status> left =
      std::async(std::launch::async, [&] { return leaves.leave(20s); });
  // Nothing new is taken once the node has left, and only sees to what it still has.
  while (gate.tell("nobody").code() != Errc::stopped) std::this_thread::yield();
  EXPECT_EQ(left.wait_for(50ms), std::future_status::timeout) << "it left with an open ask";
  EXPECT_TRUE(stays.entity("gate", "x").tell("open", Open{}).ok());
  const shardbus::Result<int> result = answer.get_future().get();
  EXPECT_TRUE(left.get().ok());
  ASSERT_TRUE(result.has_value()) << result.error().message();
  EXPECT_EQ(*result, 7);
}

TEST(Leave, AHandlerOfTheLastNodeMayStillTell) {
  shardbus::Node node = start("alone", {}, 1);
  node.host<Teller>("teller", shardbus::on<Open>("open")).check();
  ASSERT_TRUE(node.wait_ready(20s).ok());
  const shardbus::EntityRef teller = node.entity("teller", "x");
  std::promise<shardbus::Result<bool>> told;
  teller.ask<bool>("open", Open{}, 20s,
                   [&](shardbus::Result<bool> result) { told.set_value(std::move(result)); });
  begun.get_future().wait();
  std::future<shardbus::Status> left =
      std::async(std::launch::async, [&] { return node.leave(20s); });
  while (teller.tell("nothing").code() != Errc::stopped) std::this_thread::yield();
  may_tell.set_value();
  const shardbus::Result<bool> result = told.get_future().get();
  (void)left.get();
  ASSERT_TRUE(result.has_value()) << result.error().message();
  EXPECT_TRUE(*result);
}

}  // namespace leave_test

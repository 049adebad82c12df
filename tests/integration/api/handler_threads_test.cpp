// Handler threads share their work, and keep the handlers of one shard apart.
#include <gtest/gtest.h>

#include <future>
#include <shardbus/shardbus.hpp>

#include "base/hash.hpp"
#include "support/latch.hpp"

namespace handler_threads_test {

using namespace std::chrono_literals;

std::function<void(int)> job;

struct Runner {
  static int handle(int number) {
    job(number);
    return number;
  }
};

class HandlerThreads : public testing::Test {
 protected:
  static constexpr std::uint32_t kShards = 16;

  void start(std::uint32_t threads) {
    node_.emplace(
        shardbus::Node::start({.listen = "tcp://127.0.0.1:0", .workers = threads}).value());
    node_->host<Runner>("runner", {.shard_count = kShards}, shardbus::on<int>("run")).check();
  }
  // Another entity each time.
  shardbus::EntityRef in_shard(std::uint32_t shard) {
    while (shardbus::shard_of(std::to_string(++ids_), kShards).value != shard) {
    }
    return node_->entity("runner", std::to_string(ids_));
  }
  void ask(std::uint32_t shard, int number, shardbus::test::Latch& done) {
    in_shard(shard).ask<int>("run", number, 60s, [&done](const shardbus::Result<int>& reply) {
      EXPECT_TRUE(reply);
      done.count_down();
    });
  }

  std::optional<shardbus::Node> node_;
  int ids_ = 0;
};

// One of four nodes owns every fourth shard.
TEST_F(HandlerThreads, AllWorkOnEveryFourthShard) {
  std::atomic<int> inside = 0;
  std::promise<void> all;
  job = [&, together = all.get_future().share()](int) {
    if (++inside == 4) all.set_value();
    EXPECT_EQ(together.wait_for(10s), std::future_status::ready);
  };
  start(4);
  shardbus::test::Latch done(4);
  for (std::uint32_t shard = 0; shard < kShards; shard += 4) ask(shard, 0, done);
  done.wait();
  node_.reset();
}

TEST_F(HandlerThreads, ASlowHandlerDelaysOnlyItsOwnShard) {
  shardbus::test::Latch began(1), release(1), done(2);
  std::atomic<bool> neighbour_ran = false;
  job = [&](int number) {
    if (number == 2) neighbour_ran = true;
    if (number != 1) return;
    began.count_down();
    release.wait();
  };
  start(4);
  ask(0, 1, done);
  began.wait();
  ask(0, 2, done);
  for (std::uint32_t shard = 1; shard < kShards; ++shard)
    EXPECT_TRUE(in_shard(shard).ask<int>("run", 0, 10s)) << shard;
  EXPECT_FALSE(neighbour_ran);
  release.count_down();
  done.wait();
  node_.reset();
}

}  // namespace handler_threads_test

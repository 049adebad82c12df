#include "runtime/node/handler_threads.hpp"

#include <gtest/gtest.h>

#include "support/latch.hpp"

namespace shardbus::runtime::handler_threads_test {

using core::WorkClass;

TEST(HandlerThreadsTest, AnAskGoesBeforeABacklogInItsOwnShard) {
  test::Latch began(1), release(1), done(202);
  std::string order;
  HandlerThreads pool(
      1, [] { return true; }, [&](auto) { done.count_down(); });
  const auto block = [&] {
    began.count_down();
    release.wait();
  };
  pool.post({0, {0, WorkClass::background}}, block, {});
  began.wait();
  for (std::uint32_t i = 0; i < 200; ++i)
    pool.post({i % 8, {0, WorkClass::background}}, [&] { order += 't'; }, {});
  pool.post({7, {0, WorkClass::ask}}, [&] { order += 'a'; }, {});
  release.count_down();
  done.wait();
  EXPECT_EQ(order, "a" + std::string(200, 't'));
}

TEST(HandlerThreadsTest, JobsOfOneShardNeverOverlapAlthoughTheyWaitForEachOther) {
  std::array<std::atomic<int>, 5> inside{};
  test::Latch done(2000);
  HandlerThreads pool(
      3, [] { return true; }, [&](auto) { done.count_down(); });
  const auto work = [&](std::uint32_t shard) {
    EXPECT_EQ(++inside.at(shard), 1);
    std::this_thread::yield();
    --inside.at(shard);
  };
  for (std::uint32_t i = 0; i < 1000; ++i) {
    const auto caller = [&, own = i % 5, other = i % 3] {
      const auto answered = std::make_shared<test::Latch>(1);
      const auto callee = [&work, other, answered] {
        work(other);
        answered->count_down();
      };
      pool.post({other, {0, WorkClass::awaited}}, callee, {});
      {
        const HandlerThreads::Blocked blocked;
        answered->wait();
      }
      work(own);
    };
    pool.post({i % 5, {0, static_cast<WorkClass>(i % 2)}}, caller, {});
  }
  done.wait();
}

}  // namespace shardbus::runtime::handler_threads_test

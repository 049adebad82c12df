#include <gtest/gtest.h>
#include <sched.h>
#include <unistd.h>

#include <future>
#include <thread>
#include <vector>

#include "transport/placement.hpp"

namespace shardbus::transport {
namespace {

using Cores = std::vector<unsigned>;

Cores cores_of(int thread) {
  cpu_set_t mask;
  EXPECT_EQ(sched_getaffinity(thread, sizeof mask, &mask), 0);
  Cores cores;
  for (unsigned core = 0; core < CPU_SETSIZE; ++core) {
    if (CPU_ISSET(core, &mask)) cores.push_back(core);
  }
  return cores;
}

void confine(int thread, const Cores& cores) {
  cpu_set_t mask;
  CPU_ZERO(&mask);
  for (const unsigned core : cores) CPU_SET(core, &mask);
  ASSERT_EQ(sched_setaffinity(thread, sizeof mask, &mask), 0);
}

// An idle thread stands for the I/O thread.
class FollowerTest : public testing::Test {
 protected:
  FollowerTest() {
    std::promise<int> id;
    std::future<int> started = id.get_future();
    idle_ = std::thread([this, id = std::move(id)]() mutable {
      id.set_value(gettid());
      end_.get_future().wait();
    });
    io_ = started.get();
  }
  void TearDown() override {
    end_.set_value();
    idle_.join();
    confine(getpid(), all_);
  }

  // The poller has a thread of its own, as the main thread's mask matters.
  static void turn_on(Follower& follower, unsigned core) {
    std::thread([&] {
      confine(0, {core});
      follower.follow();
    }).join();
  }

  void keep_changing_core(Follower& follower) const {
    for (std::uint32_t turn = 0; turn < 2 * FollowPolicy::kBurstMoves; ++turn)
      turn_on(follower, turn % 2 == 0 ? all_.front() : all_.back());
  }

  const Cores all_ = cores_of(getpid());
  int io_ = 0;

 private:
  std::promise<void> end_;
  std::thread idle_;
};

TEST_F(FollowerTest, ConfinesTheThreadToThePollersCoreAndReleasesIt) {
  Follower follower(io_);
  for (const unsigned core : {all_.back(), all_.front()}) {
    turn_on(follower, core);
    EXPECT_EQ(cores_of(io_), Cores{core});
  }
  keep_changing_core(follower);
  EXPECT_EQ(cores_of(io_), all_);
  EXPECT_EQ(follower.trouble(), "");
}

TEST_F(FollowerTest, AReleasedThreadDoesNotJoinAPinnedMainThread) {
  Follower follower(io_);
  confine(getpid(), {all_.front()});
  keep_changing_core(follower);
  EXPECT_EQ(cores_of(io_), all_);
}

TEST_F(FollowerTest, LeavesAThreadAloneThatWasPinnedBefore) {
  confine(io_, {all_.front()});
  Follower follower(io_);
  turn_on(follower, all_.back());
  EXPECT_EQ(cores_of(io_), Cores{all_.front()});
}

}  // namespace
}  // namespace shardbus::transport

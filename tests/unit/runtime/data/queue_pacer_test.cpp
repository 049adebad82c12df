#include "runtime/durable/queue_pacer.hpp"

#include <gtest/gtest.h>

namespace shardbus::runtime::queue_pacer_test {
namespace {

class QueuePacerTest : public testing::Test {
 protected:
  void commit(int times, int messages) {
    for (; times > 0; --times) {
      now_ += milliseconds(10);
      for (int i = 0; i < messages; ++i) pacer_.on_stored(now_);
    }
  }

  EntityKind kind_;
  EntityShard entities_{kind_, ShardId{0}, 0};
  DurableShard shard_{entities_, 0};
  Record record_{shard_, "x"};
  QueuePacer::Lane lane_ = std::make_shared<OutboxLane>(OutboxLane{record_});
  QueuePacer pacer_;
  Time now_{};
};

TEST_F(QueuePacerTest, ALightLoadAndASingleBurstAreNotDelayed) {
  commit(100, 10);
  EXPECT_FALSE(pacer_.delay(lane_, {}, now_));
  commit(1, 5000);
  EXPECT_FALSE(pacer_.delay(lane_, {}, now_));
}

TEST_F(QueuePacerTest, AHeavyLoadDelaysNoMessageBeyondTheLimit) {
  commit(200, 1000);
  EXPECT_FALSE(pacer_.delay(lane_, QueuePacer::kDelayMax, now_));
  ASSERT_TRUE(pacer_.delay(lane_, {}, now_));
  const Time latest = now_ + QueuePacer::kDelayMax;
  EXPECT_LT(pacer_.next_deadline(), latest) << "the wait ends with the load";
  commit(100, 1000);
  EXPECT_EQ(pacer_.next_deadline(), latest);
  EXPECT_EQ(pacer_.take(), lane_);
}

TEST_F(QueuePacerTest, AFullRoundEndsTheWait) {
  commit(200, 1000);
  ASSERT_TRUE(pacer_.delay(lane_, {}, now_));
  for (std::uint64_t i = 0; i < 32; ++i) lane_->messages[i] = {};
  pacer_.on_grown(lane_);
  EXPECT_EQ(pacer_.next_deadline(), kNever);
  EXPECT_FALSE(pacer_.delay(lane_, {}, now_));
}

}  // namespace
}  // namespace shardbus::runtime::queue_pacer_test

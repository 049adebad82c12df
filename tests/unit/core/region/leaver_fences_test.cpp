#include <gtest/gtest.h>

#include "core/region/region.hpp"

namespace shardbus::core {
namespace {

// A region that has handed its shard to `kNext`, and forwards to it.
class Forwarder : public testing::Test {
 protected:
  static constexpr NodeKey kSelf{1}, kNext{2}, kOwner{3};
  static Generation move(std::uint64_t number) { return {Term{1}, kOwner, number}; }

  Forwarder() {
    region_.rehome(move(1), {}, out_);
    region_.begin(move(2), kNext, out_);
    region_.on_stopped({}, {}, out_);
    region_.on_ack(kNext, move(2));
    out_.clear();
  }
  std::uint64_t own_fence() { return std::get<SendOwnFence>(out_.at(0)).fence.id; }

  Region region_{kSelf, 100};
  Region::Outputs out_;
};

// The owner sends our fence round behind its own, so neither would ever come through.
TEST_F(Forwarder, GivesWayToTheFenceOfANodeThatHasTakenTheShardBack) {
  region_.go_past(kNext, {kOwner, move(3)}, out_);
  const std::uint64_t first = own_fence();
  region_.park({}, out_);
  out_.clear();
  region_.on_fence({kOwnFenceIds + 1, kOwner.value, move(3), kOwner, kOwner}, out_);
  ASSERT_EQ(out_.size(), 2U);
  EXPECT_TRUE(std::holds_alternative<Parked>(std::get<SendItem>(out_[0]).item));
  EXPECT_TRUE(std::holds_alternative<PassingFence>(std::get<SendItem>(out_[1]).item));
  region_.go_past(kNext, {kOwner, move(3)}, out_);
  region_.on_own_fence(first, out_);
  EXPECT_TRUE(region_.passes_to(kNext)) << "the first fence does not cover that message";
}

TEST_F(Forwarder, AnswersAClientsFenceOnlyWhenWhatItForwardedHasComeBack) {
  region_.on_item(kNext, move(3), 0, StreamHead{}, out_);
  const std::uint64_t own = own_fence();
  region_.on_item(kNext, move(3), 1, StreamTail{}, out_);
  out_.clear();
  region_.on_fence({1, 77, {}, kNoNode, kSelf}, out_);
  EXPECT_TRUE(out_.empty());
  region_.on_own_fence(own, out_);
  ASSERT_EQ(out_.size(), 1U);
  EXPECT_TRUE(std::holds_alternative<AnswerFence>(out_[0]));
}

}  // namespace
}  // namespace shardbus::core

#include <gtest/gtest.h>

#include "core/region/region.hpp"

namespace shardbus::core {
namespace {

// A region whose unhosted shard was taken away. Two tells and a fence have arrived since.
class Vacated : public testing::Test {
 protected:
  static constexpr NodeKey kSelf{1}, kSender{2}, kOwner{3};
  static Generation right(std::uint64_t number) { return {Term{1}, kOwner, number}; }

  Vacated() {
    region_.rehome(right(1), {}, out_);
    region_.on_table({kNoNode, right(2)}, out_);
    out_.clear();
    for (const char* const text : {"first", "second"})
      region_.keep({kSender.value, right(1), text, kNever, kNoNode}, out_);
    region_.on_fence({1, kSender.value, right(3), kOwner, kSender}, out_);
  }

  Region region_{kSelf, 100};
  Region::Outputs out_;
};

TEST_F(Vacated, AsksForTheShardAndAnswersNoFence) {
  region_.place_kept({kOwner, right(1)}, out_);
  ASSERT_EQ(out_.size(), 2U);
  for (const RegionOutput& output : out_) {
    EXPECT_EQ(std::get<AnswerCoordinator>(output).kind, RegionAnswerKind::refused);
    EXPECT_EQ(std::get<AnswerCoordinator>(output).generation, right(2));
  }
}

TEST_F(Vacated, AsksAgainAfterTheNextOwnerHasDied) {
  region_.on_table({kNoNode, right(3)}, out_);
  region_.place_kept({}, out_);
  EXPECT_EQ(std::get<AnswerCoordinator>(out_.at(1)).generation, right(3));
}

TEST_F(Vacated, DeliversInOrderWhenItGetsTheShardBack) {
  region_.rehome(right(3), {}, out_);
  EXPECT_EQ(std::get<DeliverParked>(out_.at(1)).message.envelope, "first");
  EXPECT_EQ(std::get<DeliverParked>(out_.at(2)).message.envelope, "second");
  EXPECT_EQ(std::get<AnswerFence>(out_.at(3)).node, kSelf);
}

TEST_F(Vacated, ForwardsInOrderToAnotherOwner) {
  region_.place_kept({kOwner, right(3)}, out_);
  EXPECT_TRUE(region_.passes_to(kOwner));
  EXPECT_EQ(std::get<Parked>(std::get<SendItem>(out_.at(1)).item).envelope, "first");
  EXPECT_EQ(std::get<Parked>(std::get<SendItem>(out_.at(2)).item).envelope, "second");
  EXPECT_TRUE(std::holds_alternative<PassingFence>(std::get<SendItem>(out_.at(3)).item));
}

TEST_F(Vacated, ReleasesTheFenceWhenItGivesUp) {
  region_.give_up_kept(out_);
  EXPECT_EQ(std::get<FailParked>(out_.at(2)).code, Errc::stale_owner);
  EXPECT_TRUE(std::holds_alternative<AnswerFence>(out_.at(3)));
  EXPECT_FALSE(region_.may_keep());
}

}  // namespace
}  // namespace shardbus::core

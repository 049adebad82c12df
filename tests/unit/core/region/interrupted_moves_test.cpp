// Moves that another event interrupts, in orders that the simulator seldom or never produces.
#include <gtest/gtest.h>

#include "base/overloaded.hpp"
#include "core/region/region.hpp"

namespace shardbus::core::interrupted_moves_test {
namespace {

constexpr NodeKey kHere{1};
constexpr NodeKey kPeer{2};
constexpr NodeKey kThird{3};
constexpr NodeKey kSender{4};

constexpr Generation gen(std::uint64_t counter) {
  return {Term{1}, kThird, counter};
}
Parked message(const char* text, std::uint64_t stamp = 1) {
  return {kSender.value, gen(stamp), text, kNever, {}, 0};
}
PassingFence fence_for(NodeKey owner, std::uint64_t counter) {
  return {1, kSender.value, gen(counter), owner, kSender};
}

std::string describe(const RegionOutput& output) {
  const auto name = [](NodeKey node) { return "n" + std::to_string(node.value); };
  return std::visit(
      Overloaded{
          [](const StopEntities&) { return std::string("stop"); },
          [](const DropEntities& o) { return std::string(o.fenced ? "fenced" : "dropped"); },
          [](const RestoreEntity& o) { return "restore " + o.entity.id; },
          [](const DeliverParked& o) { return "deliver " + o.message.envelope; },
          [](const FailParked& o) {
            return std::string(error_info(o.code).name) + " " + o.message.envelope;
          },
          [](const AnswerCoordinator& o) {
            return (o.kind == RegionAnswerKind::owned ? "owned " : "not owned ") +
                   std::to_string(o.generation.counter);
          },
          [&](const SendItem& o) { return "item to " + name(o.next); },
          [&](const AckStream& o) { return "ack to " + name(o.to); },
          [&](const AnswerFence& o) { return o.lost ? "path lost" : "go to " + name(o.node); },
          [&](const SendOwnFence& o) { return "own fence via " + name(o.via); },
          [&](const PassFence& o) { return "fence to " + name(o.to); }},
      output);
}

class InterruptedMove : public testing::Test {
 protected:
  void start_sending() {
    region_.rehome(gen(1), {}, out_);
    region_.begin(gen(2), kPeer, out_);
    region_.on_stopped({}, {message("queued")}, out_);
    out_.clear();
  }
  void start_forwarding() {
    start_sending();
    region_.on_ack(kPeer, gen(2));
  }
  // All of a transfer but its tail, and one direct message.
  void start_receiving() {
    region_.on_item(kPeer, gen(2), 0, StreamHead{{{kSender.value, gen(1)}}}, out_);
    region_.on_item(kPeer, gen(2), 1, SavedEntity{"cart", "state"}, out_);
    region_.on_item(kPeer, gen(2), 2, message("streamed"), out_);
    region_.park(message("direct", 2), out_);
  }
  void receive_empty(NodeKey from, std::uint64_t counter) {
    region_.on_item(from, gen(counter), 0, StreamHead{}, out_);
    region_.on_item(from, gen(counter), 1, StreamTail{}, out_);
  }
  void fence_returns(std::uint64_t round) { region_.on_own_fence(kOwnFenceIds + round, out_); }

  std::string happened() {
    std::string text;
    for (const RegionOutput& output : std::exchange(out_, {})) {
      text += (text.empty() ? "" : ", ") + describe(output);
    }
    return text;
  }
  [[nodiscard]] bool reached(Mark mark) const { return region_.marks().has(mark); }

  Region region_{kHere, 5};
  Region::Outputs out_;
};

// The route can learn the owner behind a leaver from MOVED or FENCE_OK, before any table.
TEST_F(InterruptedMove, AFrozenTransferIsNotAppliedWithALaterOne) {
  start_receiving();
  region_.freeze(gen(2), out_);
  region_.go_past(kPeer, {kThird, gen(4)}, out_);
  fence_returns(1);
  region_.on_table({kThird, gen(4)}, out_);
  out_.clear();
  receive_empty(kThird, 5);
  EXPECT_EQ(happened(), "own fence via n3, ack to n3, owned 5");
}

TEST_F(InterruptedMove, AnOwnerThatIsFencedWhileStoppingStreamsNothing) {
  region_.rehome(gen(1), {}, out_);
  region_.begin(gen(2), kPeer, out_);
  region_.park(message("held"), out_);
  region_.on_table({kThird, gen(3)}, out_);
  EXPECT_EQ(happened(), "owned 1, stop, fenced, stale_owner held");
  EXPECT_TRUE(reached(Mark::fenced_by_table));
  region_.on_stopped({{"cart", "state"}}, {message("queued")}, out_);
  EXPECT_EQ(happened(), "stale_owner queued");
  EXPECT_TRUE(reached(Mark::fenced_while_stopping));
}

TEST_F(InterruptedMove, AnUnhostedShardIsDroppedAndRefusesForwardedMessages) {
  region_.rehome(gen(1), {}, out_);
  region_.on_table({kNoNode, gen(2)}, out_);
  region_.on_item(kPeer, {}, 0, message("late"), out_);
  EXPECT_EQ(happened(), "owned 1, dropped, stale_owner late");
  EXPECT_TRUE(reached(Mark::dropped_unhosted));
  EXPECT_TRUE(reached(Mark::forwarded_to_nobody));
}

TEST_F(InterruptedMove, ABufferedMessageThatWasOvertakenIsRefused) {
  start_receiving();
  region_.park(message("older", 1), out_);
  region_.on_item(kPeer, gen(2), 3, StreamTail{}, out_);
  EXPECT_EQ(
      happened(),
      "restore cart, deliver streamed, deliver direct, stale_owner older, ack to n2, owned 2");
  EXPECT_TRUE(reached(Mark::held_too_old));
}

TEST_F(InterruptedMove, ATailAfterAGapGivesNoOwnership) {
  start_receiving();
  region_.on_item(kPeer, gen(2), 4, StreamTail{}, out_);
  EXPECT_EQ(happened(), "");
  EXPECT_FALSE(region_.owns());
  EXPECT_TRUE(reached(Mark::stream_gap));
}

TEST_F(InterruptedMove, RehomingDiscardsAPartialTransferAndIgnoresItsTail) {
  start_receiving();
  region_.rehome(gen(3), {}, out_);
  region_.on_item(kPeer, gen(2), 3, StreamTail{}, out_);
  EXPECT_EQ(happened(), "unknown_outcome streamed, deliver direct, owned 3");
  EXPECT_TRUE(reached(Mark::rehomed_while_incoming));
}

TEST_F(InterruptedMove, ANewerTransferReplacesAPartialOne) {
  start_receiving();
  receive_empty(kThird, 4);
  EXPECT_EQ(happened(), "unknown_outcome streamed, deliver direct, ack to n3, owned 4");
  EXPECT_TRUE(reached(Mark::transfer_replaced));
}

TEST_F(InterruptedMove, ANewerOwnerInTheTableEndsAPartialTransfer) {
  start_receiving();
  region_.on_table({kThird, gen(3)}, out_);
  region_.on_item(kPeer, gen(2), 3, StreamTail{}, out_);
  EXPECT_EQ(happened(), "unknown_outcome streamed, stale_owner direct");
  EXPECT_TRUE(reached(Mark::incoming_abandoned));
}

TEST_F(InterruptedMove, FreezingATransferFromADeadNodeEndsItsMessagesAndFreesSenders) {
  start_receiving();
  region_.on_dead(kPeer, out_);
  region_.freeze(gen(2), out_);
  region_.on_fence(fence_for(kThird, 3), out_);
  EXPECT_EQ(happened(), "unknown_outcome streamed, stale_owner direct, not owned 2, go to n3");
  EXPECT_TRUE(reached(Mark::frozen_source_dead));
  EXPECT_TRUE(reached(Mark::fence_at_nobody));
}

TEST_F(InterruptedMove, ABufferedMessageExpiresAtItsDeadline) {
  const Time deadline = Time{} + std::chrono::seconds(1);
  region_.prepare(gen(2), kPeer, out_);
  region_.park({kSender.value, gen(2), "urgent", deadline, {}, 0}, out_);
  region_.park(message("patient", 2), out_);
  region_.expire(deadline, out_);
  receive_empty(kPeer, 2);
  EXPECT_EQ(happened(), "expired urgent, deliver patient, ack to n2, owned 2");
  EXPECT_TRUE(reached(Mark::held_expired));
}

TEST_F(InterruptedMove, ALateRehomeGivesNoOwnership) {
  start_forwarding();
  region_.rehome(gen(1), {}, out_);
  EXPECT_EQ(happened(), "not owned 1");
  EXPECT_TRUE(region_.passes_to(kPeer));
  EXPECT_TRUE(reached(Mark::rehome_too_old));
}

TEST_F(InterruptedMove, ASenderTakesNothingBackUnlessItsMoveWasFrozen) {
  start_sending();
  region_.rehome(gen(3), {}, out_);
  EXPECT_EQ(happened(), "unknown_outcome queued, owned 3");
  EXPECT_TRUE(reached(Mark::next_owner_death_unheard));
}

TEST_F(InterruptedMove, AMessageBehindTheOwnFenceNeedsASecondRound) {
  start_forwarding();
  receive_empty(kPeer, 3);
  out_.clear();
  region_.on_item(kThird, {}, 0, message("first"), out_);
  Parked returning = std::get<Parked>(std::get<SendItem>(out_.at(0)).item);
  region_.park(message("second"), out_);
  fence_returns(1);
  fence_returns(1);
  EXPECT_EQ(happened(), "item to n2, own fence via n2");
  region_.on_item(kPeer, gen(3), 2, std::move(returning), out_);
  fence_returns(2);
  EXPECT_EQ(happened(), "deliver first, deliver second");
  EXPECT_TRUE(reached(Mark::passed_behind_fence));
  EXPECT_TRUE(reached(Mark::own_fence_again));
}

TEST_F(InterruptedMove, TheDeathOfTheFencedRouteReleasesMessagesAndThenTheNextMove) {
  start_forwarding();
  receive_empty(kThird, 4);
  region_.park(message("held"), out_);
  region_.begin(gen(5), kThird, out_);
  EXPECT_EQ(happened(), "own fence via n2, ack to n3, owned 4");
  region_.on_dead(kPeer, out_);
  EXPECT_EQ(happened(), "deliver held, stop");
  EXPECT_TRUE(reached(Mark::begin_waits_for_fence));
  EXPECT_TRUE(reached(Mark::own_fence_path_died));
}

TEST_F(InterruptedMove, ForwardingEndsIfTheOwnerBehindALeaverDies) {
  start_forwarding();
  region_.go_past(kPeer, {kThird, gen(3)}, out_);
  region_.park(message("held"), out_);
  region_.on_dead(kThird, out_);
  fence_returns(1);
  EXPECT_EQ(happened(), "own fence via n2, stale_owner held");
  EXPECT_FALSE(region_.takes());
  EXPECT_TRUE(reached(Mark::behind_leaver_dead));
}

TEST_F(InterruptedMove, AFullBufferTakesNoMessageOrFenceUntilTheAck) {
  start_sending();
  for (const char* text : {"fourth", "fifth"}) region_.park(message(text), out_);
  out_.clear();
  EXPECT_EQ(region_.arrive(kSender.value, gen(1)), Region::Verdict::overflow);
  region_.on_fence(fence_for(kPeer, 2), out_);
  EXPECT_EQ(happened(), "");
  region_.on_ack(kPeer, gen(2));
  region_.on_fence(fence_for(kPeer, 2), out_);
  EXPECT_EQ(happened(), "item to n2");
  EXPECT_TRUE(reached(Mark::held_full));
  EXPECT_TRUE(reached(Mark::fence_dropped));
}

TEST_F(InterruptedMove, AnOutdatedOwnerPassesAFenceToTheOwnerThatItNames) {
  region_.rehome(gen(1), {}, out_);
  region_.on_fence(fence_for(kThird, 2), out_);
  EXPECT_EQ(happened(), "owned 1, fence to n3");
  EXPECT_TRUE(reached(Mark::fence_to_named_owner));
}

}  // namespace
}  // namespace shardbus::core::interrupted_moves_test

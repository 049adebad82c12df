// Replies that a node relays from a shard's owner to a client without a table.
#include "core/delivery/batch_hold.hpp"
#include "plane_fixture.hpp"
#include "wire/outgoing.hpp"

namespace shardbus::runtime::relay_test {
namespace {

constexpr std::uint32_t kClient = 7;

class RelayTest : public TwoPlanesTest {
 protected:
  RelayTest() {
    connect();
    b_owns();
    wire::Hello hello;
    hello.sender = 5;
    hello.max_batch = wire::kBatchMax;
    std::string frame;
    wire::encode(frame, hello);
    from_client(frame);
    a_.wire.front[kClient].clear();
  }
  void from_client(const std::string& frame) {
    pass(a_, [&] { a_.plane->front().on_frame(kClient, false, frame); });
  }
  void ask(int count) {
    wire::Message message =
        wire::message_of({"echo", "id", "say", "hi"}, wire::Kind::ask, wire::kFlagGreeted, 1000);
    message.correlation.opaque = "\x01";
    std::string frame;
    for (int i = 0; i < count; ++i) wire::encode(frame, message);
    from_client(frame);
  }
  // The owner answers the first asks, while the later ones are still on their way to it.
  void ask_twice(int answered, int open) {
    ask(answered);
    move(a_, b_);
    ask(open);
    move(b_, a_);
  }
  std::size_t replies() {
    const Envelopes got(a_.wire.front[kClient]);
    return static_cast<std::size_t>(
        std::ranges::count(got.all, wire::Kind::reply, &wire::Envelope::kind));
  }
};

TEST_F(RelayTest, TheRepliesToABurstLeaveInOneFrame) {
  ask_twice(100, 100);
  EXPECT_EQ(replies(), 0U);
  exchange();
  EXPECT_EQ(replies(), 200U);
  EXPECT_EQ(a_.wire.front[kClient].size(), 1U);
}

TEST_F(RelayTest, ASlowOwnerDelaysOtherRepliesOnlyBriefly) {
  ask_twice(100, 100);
  EXPECT_LE(a_.plane->next_deadline(), now_ + core::BatchHold::kLongest);
  later(core::BatchHold::kLongest);
  pass(a_);
  EXPECT_EQ(replies(), 100U);
}

TEST_F(RelayTest, RepliesDoNotWaitForAFewOpenAsks) {
  ask_twice(10, 60);
  EXPECT_EQ(replies(), 10U);
}

TEST_F(RelayTest, APongIsNotHeld) {
  ask_twice(100, 100);
  std::string ping;
  wire::encode_empty(ping, wire::Kind::ping);
  from_client(ping);
  EXPECT_EQ(replies(), 100U);
}

TEST_F(RelayTest, TheEndOfTheSessionsSendsWhatIsHeld) {
  ask_twice(100, 100);
  pass(a_, [&] { a_.plane->front().end_sessions("stopped"); });
  EXPECT_EQ(replies(), 100U);
}

}  // namespace
}  // namespace shardbus::runtime::relay_test

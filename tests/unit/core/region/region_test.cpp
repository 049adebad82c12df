#include "core/region/region.hpp"

#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace shardbus::core {
namespace {

constexpr NodeKey kEast{1};
constexpr NodeKey kWest{2};
constexpr NodeKey kOther{3};

constexpr Generation generation(std::uint64_t number) {
  return {Term{1}, kOther, number};
}

// The regions of one shard on two nodes, and the link between them.
class TwoRegions : public testing::Test {
 protected:
  // Runs `work` on a region; what it sends waits for `settle`.
  template <class Work>
  void on(NodeKey node, Work work) {
    Region::Outputs outputs;
    work(regions_.at(node), outputs);
    carry(node, outputs);
  }
  // Hands everything over until nothing comes of it any more.
  void settle() {
    for (int left = 1000; !link_.empty(); --left) {
      ASSERT_GT(left, 0) << "the two hand things on to each other for ever";
      const Sent next = std::move(link_.front());
      link_.pop_front();
      on(next.to, [&](Region& region, auto& out) { arrive(region, next, out); });
    }
  }
  [[nodiscard]] const std::vector<std::string>& delivered(NodeKey node) { return delivered_[node]; }

 private:
  struct Sent {
    NodeKey from, to;
    RegionOutput output;
  };

  static void arrive(Region& region, const Sent& sent, Region::Outputs& out) {
    if (const auto* item = std::get_if<SendItem>(&sent.output)) {
      region.on_item(sent.from, item->generation, item->index, item->item, out);
    } else if (const auto* ack = std::get_if<AckStream>(&sent.output)) {
      region.on_ack(sent.from, ack->generation);
    } else if (const auto* own = std::get_if<SendOwnFence>(&sent.output)) {
      region.on_fence(own->fence, out);
    } else if (const auto* answer = std::get_if<AnswerFence>(&sent.output)) {
      region.on_own_fence(answer->fence.id, out);
    }
  }
  void carry(NodeKey node, const Region::Outputs& outputs) {
    for (const RegionOutput& output : outputs) {
      if (const auto* item = std::get_if<SendItem>(&output)) send(node, item->next, output);
      if (const auto* ack = std::get_if<AckStream>(&output)) send(node, ack->to, output);
      if (const auto* fence = std::get_if<SendOwnFence>(&output)) send(node, fence->via, output);
      if (const auto* answer = std::get_if<AnswerFence>(&output)) {
        send(node, NodeKey{answer->fence.sender}, output);
      }
      if (const auto* message = std::get_if<DeliverParked>(&output)) {
        delivered_[node].push_back(message->message.envelope);
      }
      if (std::holds_alternative<StopEntities>(output)) {
        on(node, [](Region& region, auto& out) { region.on_stopped({}, {}, out); });
      }
    }
  }
  void send(NodeKey from, NodeKey to, const RegionOutput& output) {
    if (regions_.contains(to)) link_.push_back({from, to, output});
  }

  std::map<NodeKey, Region> regions_{{kEast, Region(kEast, 100)}, {kWest, Region(kWest, 100)}};
  std::deque<Sent> link_;
  std::map<NodeKey, std::vector<std::string>> delivered_;
};

// Found by the simulator (seed 704975): an owner and the next one each waited for a fence that goes
// through the other, and what a former owner forwarded went round between the two.
TEST_F(TwoRegions, AnOwnerTakesWhatWentRoundBehindItsFence) {
  on(kEast, [](Region& region, auto& out) { region.rehome(generation(1), {}, out); });
  on(kEast, [](Region& region, auto& out) { region.begin(generation(2), kWest, out); });
  settle();  // east forwards to west
  on(kWest, [](Region& region, auto& out) {
    region.on_table({kEast, generation(4)}, out);
    region.prepare(generation(5), kEast, out);
    region.freeze(generation(5), out);  // west passes on to east
  });
  settle();
  on(kEast, [](Region& region, auto& out) {
    region.prepare(generation(3), kOther, out);  // opens a fence through west
    region.rehome(generation(4), {}, out);
  });
  on(kWest, [](Region& region, auto& out) {
    region.prepare(generation(6), kEast, out);  // opens a fence through east
  });
  on(kEast, [](Region& region, auto& out) {
    region.begin(generation(6), kWest, out);
    for (const char* text : {"first", "second"}) {
      region.on_item(kOther, {}, 0, Parked{9, generation(4), text, kNever, {}, 0}, out);
    }
  });
  settle();
  EXPECT_EQ(delivered(kEast), (std::vector<std::string>{"first", "second"}));
}

// Both have owned the shard, on the two sides of a split brain, and east's side has won.
TEST_F(TwoRegions, AnOutdatedOwnerTakesAStreamThatComesBeforeTheTable) {
  on(kWest, [](Region& region, auto& out) { region.rehome(generation(1), {}, out); });
  on(kEast, [](Region& region, auto& out) {
    region.rehome(generation(2), {}, out);
    region.begin(generation(3), kWest, out);
  });
  settle();
  on(kWest, [](Region& region, auto& out) {
    region.on_table({kEast, generation(2)}, out);
    EXPECT_TRUE(region.serves());
    EXPECT_EQ(region.generation(), generation(3));
    EXPECT_EQ(region.counters().fenced, 1U);
  });
}

// East has given the shard to west and is about to get it back, so it holds a message that came
// directly. Then the fence of a client arrives, whose messages the other node has proxied.
class ClientFence : public testing::Test {
 protected:
  using Words = std::vector<std::string>;

  ClientFence() {
    east_.rehome(generation(1), {}, out_);
    east_.begin(generation(2), kWest, out_);
    east_.on_stopped({}, {}, out_);
    east_.on_ack(kWest, generation(2));
    east_.prepare(generation(3), kWest, out_);
    east_.park({kOther.value, generation(1), "held", kNever, {}, 0}, out_);
    out_.clear();
    fence(kClient);
  }
  void fence(std::uint64_t sender) {
    east_.on_fence({1, sender, generation(3), kEast, kOther}, out_);
  }
  void own_fence_returns() { east_.on_own_fence(kOwnFenceIds + 1, out_); }
  void stream_ends() {
    east_.on_item(kWest, generation(3), 0, StreamHead{}, out_);
    east_.on_item(kWest, generation(3), 1, StreamTail{}, out_);
  }
  // What has become of messages and fences since the last call.
  Words happened() {
    Words words;
    for (const RegionOutput& output : std::exchange(out_, {})) {
      if (std::holds_alternative<DeliverParked>(output)) words.emplace_back("delivered");
      if (std::holds_alternative<FailParked>(output)) words.emplace_back("refused");
      if (std::holds_alternative<AnswerFence>(output)) words.emplace_back("answered");
      if (const auto* sent = std::get_if<SendItem>(&output)) {
        words.emplace_back(std::holds_alternative<Parked>(sent->item) ? "message on" : "fence on");
      }
    }
    return words;
  }

  static constexpr std::uint64_t kClient = 77;
  Region east_{kEast, 100};
  Region::Outputs out_;
};

TEST_F(ClientFence, IsAnsweredOnceAfterWhatIsHeld) {
  stream_ends();
  fence(kClient);
  EXPECT_EQ(happened(), Words{});
  own_fence_returns();
  EXPECT_EQ(happened(), (Words{"delivered", "answered"}));
  EXPECT_TRUE(east_.marks().has(Mark::client_fence_waits));
}

TEST_F(ClientFence, IsAnsweredThroughEachNodeThatItCameBy) {
  stream_ends();
  east_.on_fence({1, kClient, {}, kNoNode, kWest}, out_);
  own_fence_returns();
  EXPECT_EQ(happened(), (Words{"delivered", "answered", "answered"}));
}

TEST_F(ClientFence, FollowsWhatIsHeldToTheOldOwnerWhenTheMoveIsFrozen) {
  east_.freeze(generation(3), out_);
  own_fence_returns();
  EXPECT_EQ(happened(), (Words{"message on", "fence on"}));
}

TEST_F(ClientFence, IsAnsweredWhenWhatIsHeldIsRefused) {
  east_.on_table({kOther, generation(4)}, out_);
  EXPECT_EQ(happened(), (Words{"refused", "answered"}));
}

TEST_F(ClientFence, DoesNotDelayTheFenceOfANode) {
  fence(kOther.value);
  EXPECT_EQ(happened(), Words{"answered"});
}

}  // namespace
}  // namespace shardbus::core

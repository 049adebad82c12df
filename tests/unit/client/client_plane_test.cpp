// The client's plane without sockets: what it sends where, and how every call ends. Time is what
// the test says.
#include "client/client_plane.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>
#include <stdexcept>

#include "base/hash.hpp"
#include "wire/client_map.hpp"
#include "wire/limits.hpp"

namespace shardbus::client {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

NodeInfo node_at(const std::string& name, const std::string& front) {
  return {name, 1, node_key(name, 1), front, "peer", "gossip"};
}

class FakePort final : public ClientPort {
 public:
  void open(std::uint64_t peer, const std::string& address) override { peers[address] = peer; }
  void close(std::uint64_t peer) override {
    std::erase_if(peers, [peer](const auto& entry) { return entry.second == peer; });
  }
  bool send(std::uint64_t peer, std::string_view frame) override {
    if (full) return false;
    sent[peer].emplace_back(frame);
    return true;
  }
  void log(LogLevel, std::string_view event, std::string text) override {
    lines.push_back(std::string(event) + " " + text);
  }

  bool full = false;
  std::map<std::string, std::uint64_t> peers;
  std::map<std::uint64_t, std::vector<std::string>> sent;
  std::vector<std::string> lines;
};

struct Outcome {
  int times = 0;
  Errc code = Errc::ok;
};

class ClientPlaneTest : public testing::TestWithParam<bool> {
 protected:
  explicit ClientPlaneTest(bool smart = GetParam())
      : smart_(smart), plane_(settings(smart), port_) {
    pass([&] { plane_.sessions().open("a"); });
    pass([&] { plane_.sessions().open("b"); });
  }
  static PlaneSettings settings(bool smart) {
    PlaneSettings made;
    made.addresses = {"a", "b"};
    made.smart = smart;
    return made;
  }

  template <class Work>
  void pass(Work work) {
    plane_.begin(now_);
    work();
    plane_.end();
  }
  void advance(Duration time) {
    for (const Time end = now_ + time; now_ < end;) {
      now_ = std::min(end, now_ + 100ms);
      pass([] {});
    }
  }
  template <class E>
  void receive(const std::string& address, const E& envelope) {
    std::string frame;
    wire::encode(frame, envelope);
    pass([&] { plane_.sessions().on_frame(port_.peers.at(address), frame); });
  }
  void greet(const std::string& address, const NodeInfo& node, std::uint64_t credit = 1000) {
    pass([&] { plane_.sessions().on_connected(port_.peers.at(address)); });
    welcome(address, node, credit);
  }
  // Envelopes that it sets free can be seen in `sent`.
  void welcome(const std::string& address, const NodeInfo& node, std::uint64_t credit = 1000) {
    port_.sent[port_.peers.at(address)].clear();
    wire::Welcome welcome;
    welcome.session = ++session_;
    welcome.node = node;
    welcome.credit = {credit, 1U << 30};
    welcome.limits = {wire::kFrameBytesMax, wire::kBatchMax, wire::kEntityIdBytesMax,
                      wire::kPayloadBytesMax};
    welcome.lifecycle = welcome.maps = maps_;
    welcome.ping_ms = 60'000;
    receive(address, welcome);
  }
  void table(NodeKey owner, std::uint64_t counter) {
    TypeTable rows{"cart", 1, {TableEntry{owner, Generation{Term{1}, a_.key, counter}}}};
    receive("a", wire::ClientTable{{a_, b_}, {TableVersion{Term{1}, a_.key, counter}, {rows}}});
  }

  Outcome& ask(const std::string& method, milliseconds timeout = 60s) {
    Outcome& outcome = outcomes_[method];
    pass([&] {
      plane_.ask({"cart", "x", method, {}}, timeout, [&outcome](const ReplyView& reply) {
        ++outcome.times;
        outcome.code = reply.error;
      });
    });
    return outcome;
  }
  Errc tell(const std::string& method, const std::string& payload = {}) {
    Errc outcome = Errc::ok;
    pass([&] { outcome = plane_.tell({"cart", "x", method, payload}); });
    return outcome;
  }

  // The first ask that was sent there ends in an error.
  void answer_first(const std::string& address, Errc code) {
    std::string_view rest = port_.sent.at(port_.peers.at(address)).front();
    wire::Envelope envelope;
    while (!rest.empty() && wire::next_envelope(rest, envelope) == Errc::ok) {
      if (envelope.kind != wire::Kind::ask) continue;
      const std::string correlation(envelope.message.correlation.opaque);
      wire::Reply reply;
      reply.correlation.opaque = correlation;
      reply.code = static_cast<std::uint16_t>(code);
      return receive(address, reply);
    }
    FAIL() << "no ask was sent";
  }

  // What was sent to the node at an address since the last look: methods, and "fence <id>".
  std::vector<std::string> sent(const std::string& address) {
    std::vector<std::string> words;
    for (const std::string& frame : std::exchange(port_.sent[port_.peers.at(address)], {})) {
      EXPECT_LE(frame.size(), wire::kFrameBytesMax);
      std::string_view rest = frame;
      wire::Envelope envelope;
      while (!rest.empty() && wire::next_envelope(rest, envelope) == Errc::ok) {
        wire::Fence fence;
        if (envelope.kind == wire::Kind::tell || envelope.kind == wire::Kind::ask) {
          words.emplace_back(envelope.message.method);
        } else if (envelope.kind == wire::Kind::fence &&
                   wire::decode(envelope, fence) == Errc::ok) {
          words.push_back("fence " + std::to_string(fence.id));
        } else if (envelope.kind == wire::Kind::hello) {
          words.emplace_back("hello");
        }
      }
    }
    return words;
  }

  // The time_left_ms of each ask that was sent there since the last look.
  std::vector<std::uint32_t> times_left(const std::string& address) {
    std::vector<std::uint32_t> times;
    for (const std::string& frame : std::exchange(port_.sent[port_.peers.at(address)], {})) {
      std::string_view rest = frame;
      wire::Envelope envelope;
      while (!rest.empty() && wire::next_envelope(rest, envelope) == Errc::ok) {
        if (envelope.kind == wire::Kind::ask) times.push_back(envelope.message.time_left_ms);
      }
    }
    return times;
  }
  bool flushed(ClientPlane::FlushPoint& point) {
    bool done = false;
    pass([&] { done = plane_.flushed(point); });
    return done;
  }
  void pong(const std::string& address) {
    std::string frame;
    wire::encode_empty(frame, wire::Kind::pong);
    pass([&] { plane_.sessions().on_frame(port_.peers.at(address), frame); });
  }

  bool smart_;
  bool maps_ = false;  // of nodes that are greeted from now on
  FakePort port_;
  Time now_ = Time{} + 1h;
  ClientPlane plane_;
  NodeInfo a_ = node_at("node-a", "a");
  NodeInfo b_ = node_at("node-b", "b");
  std::uint64_t session_ = 0;
  std::map<std::string, Outcome> outcomes_;
};

class SmartClient : public ClientPlaneTest {
 protected:
  SmartClient() : ClientPlaneTest(true) {
    greet("a", a_);
    greet("b", b_);
    table(a_.key, 1);
  }
  void removes_b() {
    TypeTable rows{"cart", 1, {TableEntry{a_.key, Generation{Term{1}, a_.key, 3}}}};
    receive("a", wire::ClientTable{{a_}, {TableVersion{Term{1}, a_.key, 3}, {rows}}});
  }
};

INSTANTIATE_TEST_SUITE_P(SmartAndSimple, ClientPlaneTest, testing::Bool());

TEST_P(ClientPlaneTest, ChangesNodesOnlyWhenTheOldOneHasConfirmedItsCalls) {
  greet("a", a_, 1);
  greet("b", b_);
  table(a_.key, 1);
  const Outcome& slow = ask("slow");
  ASSERT_EQ(tell("without_credit"), Errc::ok);
  const std::uint64_t old = port_.peers.at("a");
  const auto signal = [&](wire::Kind kind) {
    std::string frame;
    wire::encode_empty(frame, kind);
    pass([&] { plane_.sessions().on_frame(old, frame); });
    return wire::own_envelope(port_.sent.at(old).back()).kind;
  };
  EXPECT_EQ(signal(wire::Kind::drain), wire::Kind::fin);
  ASSERT_EQ(tell("later"), Errc::ok);
  advance(20s);
  EXPECT_THAT(sent("b"), IsEmpty());
  signal(wire::Kind::fin_ack);
  EXPECT_THAT(sent("b"), ElementsAre("without_credit", "later"));
  advance(20s);
  EXPECT_EQ(slow.times, 0);
  EXPECT_EQ(signal(wire::Kind::done), wire::Kind::goodbye);
  EXPECT_EQ(plane_.outcomes().tells_dropped(), 0U);
}

TEST_P(ClientPlaneTest, ARepeatIsNotSentToANodeWithoutTheLifecycleFeature) {
  Errc code = Errc::ok;
  pass([&] {
    plane_.ask({"cart", "x", "add", {}, wire::with_repeat({})}, 60s,
               [&](const ReplyView& reply) { code = reply.error; });
  });
  greet("a", a_);
  table(a_.key, 1);
  EXPECT_EQ(code, Errc::version_mismatch);
  EXPECT_THAT(sent("a"), IsEmpty());
}

TEST_F(SmartClient, AFenceThatIsNotAnsweredIsSentAgain) {
  ask("first");
  EXPECT_THAT(sent("a"), ElementsAre("first"));
  table(b_.key, 2);
  ask("second");
  EXPECT_THAT(sent("a"), ElementsAre("fence 1"));
  EXPECT_LE(plane_.next_deadline(), now_ + 1s);
  advance(900ms);
  EXPECT_THAT(sent("a"), IsEmpty());
  advance(200ms);
  EXPECT_THAT(sent("a"), ElementsAre("fence 1"));
  advance(1s);
  EXPECT_THAT(sent("a"), ElementsAre("fence 1"));
  EXPECT_THAT(sent("b"), IsEmpty());
  receive("a", wire::FenceOk{{"cart", ShardId{0}}, 1, 1, {Term{1}, a_.key, 2}, b_.key, false});
  EXPECT_THAT(sent("b"), ElementsAre("second"));
  advance(3s);
  EXPECT_THAT(sent("a"), IsEmpty());
}

// The owner is a node without a session here: it left, or cannot be reached from this machine.
TEST_F(SmartClient, AnOwnerWithoutASessionIsServedThroughAnotherNode) {
  const NodeKey far = node_key("node-c", 1);
  ask("first");
  EXPECT_THAT(sent("a"), ElementsAre("first"));
  table(far, 2);
  ask("second");
  EXPECT_THAT(sent("a"), ElementsAre("fence 1"));
  receive("a", wire::FenceOk{{"cart", ShardId{0}}, 1, 1, {Term{1}, a_.key, 2}, far, false});
  EXPECT_THAT(sent("a"), ElementsAre("second"));
  // The shard moves on from there: no fence can go through a node that carries nothing of ours.
  table(b_.key, 3);
  ask("third");
  EXPECT_THAT(sent("a"), ElementsAre("fence 2"));
  receive("a", wire::FenceOk{{"cart", ShardId{0}}, 2, 1, {Term{1}, a_.key, 3}, b_.key, false});
  EXPECT_THAT(sent("b"), ElementsAre("third"));
}

TEST_F(SmartClient, AnOwnerThatGetsItsSessionIsServedDirectlyBehindAFence) {
  const NodeInfo c = node_at("node-c", "c");
  table(c.key, 2);
  ask("first");
  EXPECT_THAT(sent("a"), ElementsAre("first"));
  pass([&] { plane_.sessions().open("c"); });
  greet("c", c);
  ask("second");
  EXPECT_THAT(sent("a"), ElementsAre("fence 1"));
  EXPECT_THAT(sent("c"), IsEmpty());
  receive("a", wire::FenceOk{{"cart", ShardId{0}}, 1, 1, {Term{1}, a_.key, 2}, c.key, false});
  EXPECT_THAT(sent("c"), ElementsAre("second"));
}

// A next owner had answered a fence, and died before the shard was its own, the coordinator with
// it. The fence through the old owner was passed on to the dead one for ever.
TEST_F(SmartClient, AnOwnerThatDiedBeforeItOwnedIsForgottenByANewCoordinatorsTable) {
  const NodeInfo c = node_at("node-c", "c");
  const Generation unpublished{Term{1}, a_.key, 2};
  ask("first");
  receive("a", wire::Moved{{"cart", ShardId{0}}, {c.key, unpublished}, "c", 0});
  ask("second");
  EXPECT_THAT(sent("a"), ElementsAre("first", "fence 1"));
  const auto rebuilt = [&](std::uint64_t term, const std::vector<NodeInfo>& nodes) {
    TypeTable rows{"cart", 1, {TableEntry{a_.key, Generation{Term{1}, a_.key, 1}}}};
    receive("a", wire::ClientTable{nodes, {TableVersion{Term{term}, a_.key, 9}, {rows}}});
  };
  rebuilt(1, {a_, b_});
  EXPECT_THAT(sent("a"), IsEmpty()) << "the same coordinator may still publish the move";
  rebuilt(2, {a_, b_, c});
  EXPECT_THAT(sent("a"), IsEmpty()) << "it may own the shard";
  rebuilt(2, {a_, b_});
  EXPECT_THAT(sent("a"), ElementsAre("fence 2"));
  receive("a", wire::FenceOk{{"cart", ShardId{0}}, 2, 1, {Term{1}, a_.key, 1}, a_.key, false});
  EXPECT_THAT(sent("a"), ElementsAre("second"));
}

// The node that named the owner has returned to the table, and drops fences for that owner.
TEST_F(SmartClient, AFenceToTheOtherSideOfASplitBrainReturnsToTheTable) {
  const NodeKey stranger = node_key("node-c", 1);
  ask("first");
  receive("a", wire::Moved{{"cart", ShardId{0}}, {stranger, {Term{5}, stranger, 1}}, "c", 0});
  ask("second");
  advance(1500ms);
  EXPECT_THAT(sent("a"), ElementsAre("first", "fence 1", "fence 1"));
  advance(1s);
  EXPECT_THAT(sent("a"), ElementsAre("fence 2"));
  receive("a", wire::FenceOk{{"cart", ShardId{0}}, 2, 1, {Term{1}, a_.key, 1}, a_.key, false});
  EXPECT_THAT(sent("a"), ElementsAre("second"));
}

TEST_F(SmartClient, AFenceToAMemberOrOfThisCoordinatorKeepsWaiting) {
  ask("first");
  sent("a");
  const TableEntry joiner{node_key("node-c", 1), {Term{1}, a_.key, 2}};
  receive("a", wire::Moved{{"cart", ShardId{0}}, joiner, "c", 0});
  advance(3500ms);
  EXPECT_THAT(sent("a"), testing::AllOf(testing::SizeIs(4), testing::Each("fence 1")));
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("b")); });
  receive("a", wire::Moved{{"cart", ShardId{0}}, {b_.key, {Term{5}, b_.key, 1}}, "b", 0});
  advance(3s);
  EXPECT_THAT(sent("a"), testing::AllOf(testing::SizeIs(4), testing::Each("fence 2")));
}

// All its nodes had ended. Term and versions of the cluster that they made anew begin again, and
// two thirds of the messages went to an owner through another node for as long as the client lived.
TEST_F(SmartClient, TheTableOfAClusterThatWasFoundedAnewCounts) {
  table(b_.key, 5);
  for (const char* address : {"a", "b"}) {
    pass([&] { plane_.sessions().on_disconnected(port_.peers.at(address)); });
  }
  greet("a", a_);
  greet("b", b_);
  table(a_.key, 2);
  ask("first");
  EXPECT_THAT(sent("a"), ElementsAre("first"));
  table(b_.key, 1);
  ask("second");
  EXPECT_THAT(sent("a"), ElementsAre("second")) << "an older one of the same cluster";
}

// A session with a node that is still waiting to join outlasts the old cluster.
TEST_F(SmartClient, ANewClusterIsRecognisedWithoutLosingEverySession) {
  const auto written_by = [](NodeKey node, Term term) {
    const TypeTable rows{"cart", 1, {TableEntry{node, Generation{term, node, 1}}}};
    return AllocationTable{TableVersion{term, node, 1}, {rows}};
  };
  receive("a", wire::ClientTable{{a_}, written_by(a_.key, Term{5})});
  receive("b", wire::ClientTable{{b_}, written_by(b_.key, Term{2})});
  receive("a", wire::ClientTable{{a_, b_}, written_by(a_.key, Term{1})});  // only lags
  ask("get");
  EXPECT_THAT(sent("b"), ElementsAre("get"));
}

// A node that stands still keeps its connections, and so do all that it had been asked.
TEST_F(SmartClient, WhoIsNoMemberAnyMoreAndSilentIsGone) {
  table(b_.key, 2);
  const Outcome& asked = ask("get");
  ASSERT_THAT(sent("b"), ElementsAre("get"));
  advance(100ms);
  removes_b();
  advance(400ms);
  EXPECT_EQ(asked.times, 0);
  advance(200ms);
  EXPECT_EQ(asked.code, Errc::unknown_outcome);
}

TEST_F(SmartClient, WhoLeavesAndAnswersIsWaitedFor) {
  table(b_.key, 2);
  const Outcome& asked = ask("get");
  advance(100ms);
  removes_b();
  advance(100ms);
  std::string pong;
  wire::encode_empty(pong, wire::Kind::pong);
  pass([&] { plane_.sessions().on_frame(port_.peers.at("b"), pong); });
  advance(10s);
  EXPECT_EQ(asked.times, 0);
}

TEST_F(SmartClient, WhatHasNoOwnerGoesThroughAnyNode) {
  table(kNoNode, 2);
  ask("first");
  EXPECT_THAT(sent("a"), ElementsAre("first"));
}

// The id "x" is isolated as shard 1, and "y" stays in shard 0 at a.
class SplitShard : public ClientPlaneTest {
 protected:
  SplitShard() : ClientPlaneTest(true) {
    maps_ = true;
    greet("a", a_);
    greet("b", b_);
    table(a_.key, 1);
  }
  void isolate(NodeKey owner, std::uint64_t counter, const std::string& source = "a") {
    const Generation generation{Term{1}, a_.key, counter};
    TypeTable rows{"cart", 1, {{a_.key, generation}, {owner, generation}}};
    rows.map = wire::client_map({1, {Cut{ShardId{1}, ShardId{0}, ShardId{0}, 1, "x"}}});
    receive(source, wire::ClientTable{{a_, b_}, {TableVersion{Term{1}, a_.key, counter}, {rows}}});
  }
  void use_both() {
    isolate(b_.key, 2);
    tell("x");
    pass([&] { plane_.tell({"cart", "y", "y", {}}); });
    EXPECT_THAT(sent("a"), ElementsAre("y"));
    EXPECT_THAT(sent("b"), ElementsAre("x"));
  }
  std::uint64_t fence_at(const std::string& address) {
    const std::vector<std::string> words = sent(address);
    EXPECT_THAT(words, ElementsAre(HasSubstr("fence ")));
    return std::stoull(words.at(0).substr(6));
  }
  void answer(const std::string& address, std::uint64_t id) {
    receive(address, wire::FenceOk{{"cart", ShardId{0}}, id, 0, {}, a_.key, false});
  }
};

TEST_F(SplitShard, IsServedAtItsOwnerBehindAFence) {
  tell("before");
  EXPECT_THAT(sent("a"), ElementsAre("before"));
  isolate(b_.key, 2);
  tell("after");
  const std::uint64_t id = fence_at("a");
  answer("a", id - 1);
  advance(1100ms);
  EXPECT_EQ(fence_at("a"), id);
  advance(10s);
  EXPECT_THAT(sent("b"), IsEmpty());
  answer("a", id);
  EXPECT_THAT(sent("b"), ElementsAre("after"));
}

TEST_F(SplitShard, AMergeWaitsForEveryEntryNode) {
  use_both();
  table(a_.key, 3);
  tell("after");
  answer("a", fence_at("a"));
  EXPECT_THAT(sent("a"), IsEmpty());
  answer("b", fence_at("b"));
  EXPECT_THAT(sent("a"), ElementsAre("after"));
  table(b_.key, 4);
  EXPECT_THAT(sent("a"), ElementsAre("fence 1"));
}

TEST_F(SplitShard, AMoveWaitsOnlyForTheOldEntryNodeAndOnlyWhileItLives) {
  use_both();
  isolate(a_.key, 3);
  tell("after");
  fence_at("b");
  EXPECT_THAT(sent("a"), IsEmpty());
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("b")); });
  EXPECT_THAT(sent("a"), ElementsAre("after"));
}

TEST_F(SplitShard, GoesThroughAnotherNodeUntilItsOwnerIsBack) {
  use_both();
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("b")); });
  tell("around");
  EXPECT_THAT(sent("a"), ElementsAre("around"));
  greet("b", b_);
  tell("direct");
  answer("a", fence_at("a"));
  EXPECT_THAT(sent("b"), ElementsAre("direct"));
}

TEST_F(SplitShard, OutlastsTheTablesOfAnOlderNode) {
  maps_ = false;
  greet("a", a_);
  isolate(b_.key, 2, "b");
  tell("one");
  table(a_.key, 3);
  tell("two");
  isolate(b_.key, 3, "b");
  tell("three");
  EXPECT_THAT(sent("b"), ElementsAre("one", "two", "three"));
}

// Whose callback sends to a node that owes four answers: the reply of another node runs it.
class HeldBack : public SmartClient {
 protected:
  HeldBack() {
    const TypeTable buses{"bus", 1, {TableEntry{b_.key, Generation{Term{1}, a_.key, 2}}}};
    const TypeTable carts{"cart", 1, {TableEntry{a_.key, Generation{Term{1}, a_.key, 1}}}};
    receive("a", wire::ClientTable{{a_, b_}, {TableVersion{Term{1}, a_.key, 2}, {buses, carts}}});
    (void)sent("b");
    pass([this] {
      plane_.ask({"bus", "x", "first", {}}, 60s, [this](const ReplyView&) {
        plane_.ask({"cart", "x", "next", {}}, 60s, [](const ReplyView&) {});
      });
    });
    for (const char* method : {"one", "two", "three", "four"}) ask(method);
    EXPECT_THAT(sent("a"), ElementsAre("one", "two", "three", "four"));
    answer_first("b", Errc::ok);
    EXPECT_THAT(sent("a"), IsEmpty());
  }
};

TEST_F(HeldBack, GoesWhenFewRepliesAreOutstanding) {
  receive("a", wire::Credit{1, 1});
  EXPECT_THAT(sent("a"), IsEmpty());
  wire::Reply reply;
  reply.correlation.opaque = "\x01";
  receive("a", reply);
  EXPECT_THAT(sent("a"), ElementsAre("next"));
}

TEST_F(HeldBack, GoesWhenTheNodeIsSilent) {
  EXPECT_EQ(plane_.next_deadline(), now_ + 1ms);
  advance(1ms);
  EXPECT_THAT(sent("a"), ElementsAre("next"));
}

TEST_F(HeldBack, GoesWithWhatSomebodyElseSends) {
  EXPECT_EQ(tell("told"), Errc::ok);
  EXPECT_THAT(sent("a"), ElementsAre("next", "told"));
}

TEST_P(ClientPlaneTest, AfterANodesGoodbyeNewCallsGoElsewhereAndOldOnesStayOpen) {
  greet("a", a_);
  greet("b", b_);
  if (smart_) receive("a", wire::ClientTable{{a_, b_}, {TableVersion{Term{1}, a_.key, 1}, {}}});
  const Outcome& before = ask("before");
  EXPECT_THAT(sent("a"), ElementsAre("before"));
  std::string goodbye;
  wire::encode_empty(goodbye, wire::Kind::goodbye);
  pass([&] { plane_.sessions().on_frame(port_.peers.at("a"), goodbye); });
  EXPECT_EQ(before.times, 0);
  (void)ask("after");
  EXPECT_THAT(sent("a"), IsEmpty());
  EXPECT_THAT(sent("b"), ElementsAre("after"));
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("a")); });
  EXPECT_EQ(before.code, Errc::unknown_outcome);
}

TEST_P(ClientPlaneTest, AfterStopEveryCallIsRefused) {
  greet("a", a_);
  if (smart_) table(a_.key, 1);
  Outcome& before = ask("before");
  pass([&] { plane_.stop("the test stops"); });
  EXPECT_EQ(before.code, Errc::unknown_outcome) << "it was sent";
  const Outcome& after = ask("after");
  EXPECT_EQ(after.times, 1);
  EXPECT_EQ(after.code, Errc::stopped);
  EXPECT_EQ(tell("after"), Errc::stopped);
  EXPECT_EQ(before.times, 1);
}

TEST_P(ClientPlaneTest, NoFrameIsLongerThanTheNodeTakes) {
  greet("a", a_);
  if (smart_) table(a_.key, 1);
  port_.sent.clear();
  pass([&] {
    EXPECT_EQ(plane_.tell({"cart", "x", "small", std::string(5000, 'x')}), Errc::ok);
    EXPECT_EQ(plane_.tell({"cart", "x", "large", std::string(wire::kPayloadBytesMax, 'x')}),
              Errc::ok);
  });
  EXPECT_EQ(port_.sent[port_.peers["a"]].size(), 2U);
  EXPECT_THAT(sent("a"), ElementsAre("small", "large"));
}

TEST_P(ClientPlaneTest, WhatNoNodeHasGotStaysAndGoesAfterTheNextGreeting) {
  greet("a", a_, 1);
  if (smart_) table(a_.key, 1);
  const Outcome& sent_one = ask("sent");
  const Outcome& waiting = ask("waits for credit");
  EXPECT_EQ(tell("waits too"), Errc::ok);
  EXPECT_THAT(sent("a"), ElementsAre("sent"));
  std::string no_session;
  wire::encode_no_session(no_session, static_cast<std::uint16_t>(Errc::no_session), "greet");
  pass([&] { plane_.sessions().on_frame(port_.peers.at("a"), no_session); });
  EXPECT_EQ(sent_one.code, Errc::unknown_outcome);
  EXPECT_EQ(waiting.times, 0);
  EXPECT_THAT(sent("a"), ElementsAre("hello"));
  EXPECT_EQ(ask("later").times, 0);
  welcome("a", a_);
  EXPECT_THAT(sent("a"), ElementsAre("waits for credit", "waits too", "later"));
}

// They were bounded in number only: a node that stood still cost its clients gigabytes.
TEST_P(ClientPlaneTest, WhatWaitsIsBoundedInBytes) {
  const std::string large(wire::kPayloadBytesMax, 'x');
  const auto fill = [&] {
    std::size_t taken = 0;
    while (taken < 100 && tell("large", large) == Errc::ok) ++taken;
    return taken;
  };
  EXPECT_LT(fill(), 70U) << "no node yet";
  greet("a", a_, 0);
  if (smart_) table(a_.key, 1);
  EXPECT_LT(fill(), 70U) << "no credit";
}

TEST_P(ClientPlaneTest, FramesThatTheSocketDidNotTakeStayInOrder) {
  greet("a", a_);
  if (smart_) table(a_.key, 1);
  port_.full = true;
  const Outcome& one = ask("one");
  const Outcome& two = ask("two");
  port_.full = false;
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("a")); });
  const Outcome& three = ask("three");
  EXPECT_EQ(one.times + two.times + three.times, 0);
  pass([&] { plane_.sessions().on_connected(port_.peers.at("a")); });
  welcome("a", a_);
  EXPECT_THAT(sent("a"), ElementsAre("one", "two", "three"));
}

TEST_P(ClientPlaneTest, ATellThatNobodyTakesIsCountedAndLogged) {
  EXPECT_EQ(tell("nobody"), Errc::ok);
  advance(4s);
  EXPECT_EQ(plane_.outcomes().tells_dropped(), 0U);
  advance(2s);
  EXPECT_EQ(plane_.outcomes().tells_dropped(), 1U);
  ASSERT_EQ(port_.lines.size(), 1U);
  EXPECT_THAT(port_.lines[0], HasSubstr("delivery.tell_dropped reason=expired type=cart"));
  EXPECT_EQ(tell("another"), Errc::ok);
  pass([&] { plane_.stop("the test stops"); });
  EXPECT_EQ(plane_.outcomes().tells_dropped(), 2U);
  EXPECT_THAT(port_.lines.back(), HasSubstr("reason=stopped"));
}

TEST_P(ClientPlaneTest, TheWorkOfACallbackIsNoWaitOfItsTell) {
  pass([&] {
    plane_.look(now_ + 6s);
    EXPECT_EQ(plane_.tell({"cart", "x", "late", {}}), Errc::ok);
  });
  advance(10s);
  greet("a", a_);
  if (smart_) table(a_.key, 1);
  EXPECT_THAT(sent("a"), testing::Contains("late"));
  EXPECT_EQ(plane_.outcomes().tells_dropped(), 0U);
}

TEST_F(SmartClient, TellsWaitBehindAFenceForAsLongAsItsSessionLives) {
  EXPECT_EQ(tell("before"), Errc::ok);
  table(b_.key, 2);
  EXPECT_EQ(tell("behind"), Errc::ok);
  advance(20s);
  EXPECT_EQ(plane_.outcomes().tells_dropped(), 0U);
  EXPECT_EQ(plane_.pending_tells(), 2U);
}

TEST_P(ClientPlaneTest, UnroutedTellsThatWaitForALeavingNodeGoFirstToTheNext) {
  greet("a", a_, 1);
  greet("b", b_);
  for (const char* method : {"one", "two"}) EXPECT_EQ(tell(method), Errc::ok);
  std::string goodbye;
  wire::encode_empty(goodbye, wire::Kind::goodbye);
  pass([&] { plane_.sessions().on_frame(port_.peers.at("a"), goodbye); });
  EXPECT_EQ(tell("three"), Errc::ok);
  EXPECT_THAT(sent("a"), ElementsAre("one"));
  EXPECT_THAT(sent("b"), ElementsAre("two", "three"));
  EXPECT_EQ(plane_.pending_tells(), 3U);
}

TEST_P(ClientPlaneTest, UnroutedTellsThatTheSocketOfALeavingNodeRefusedGoFirstToTheNext) {
  greet("a", a_);
  greet("b", b_);
  port_.full = true;
  EXPECT_EQ(tell("one"), Errc::ok);
  std::string goodbye;
  wire::encode_empty(goodbye, wire::Kind::goodbye);
  pass([&] { plane_.sessions().on_frame(port_.peers.at("a"), goodbye); });
  port_.full = false;
  EXPECT_EQ(tell("two"), Errc::ok);
  EXPECT_THAT(sent("a"), IsEmpty());
  EXPECT_THAT(sent("b"), ElementsAre("one", "two"));
  EXPECT_EQ(plane_.pending_tells(), 2U);
}

TEST_F(SmartClient, NothingNewGoesThroughANodeThatHasSaidGoodbye) {
  table(node_key("node-c", 1), 2);
  EXPECT_EQ(tell("one"), Errc::ok);
  EXPECT_THAT(sent("a"), ElementsAre("one"));
  std::string goodbye;
  wire::encode_empty(goodbye, wire::Kind::goodbye);
  pass([&] { plane_.sessions().on_frame(port_.peers.at("a"), goodbye); });
  EXPECT_EQ(tell("two"), Errc::ok);
  EXPECT_THAT(sent("a"), IsEmpty());
  EXPECT_THAT(sent("b"), IsEmpty());
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("a")); });
  EXPECT_THAT(sent("b"), ElementsAre("two"));
}

TEST_F(SmartClient, WhatWaitedForALeavingNodeGoesOnAlsoIfItsShardHasNoOwner) {
  table(kNoNode, 2);
  EXPECT_EQ(tell("one"), Errc::ok);
  EXPECT_THAT(sent("a"), ElementsAre("one"));
  std::string goodbye;
  wire::encode_empty(goodbye, wire::Kind::goodbye);
  pass([&] { plane_.sessions().on_frame(port_.peers.at("a"), goodbye); });
  EXPECT_EQ(tell("two"), Errc::ok);
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("a")); });
  EXPECT_THAT(sent("b"), ElementsAre("two"));
}

TEST_P(ClientPlaneTest, AFlushWaitsOnlyForEarlierMessages) {
  EXPECT_EQ(tell("early"), Errc::ok);
  ClientPlane::FlushPoint point;
  EXPECT_FALSE(flushed(point));
  greet("a", a_, 1);
  table(a_.key, 1);
  EXPECT_FALSE(flushed(point));
  EXPECT_EQ(tell("late, and without credit"), Errc::ok);
  pong("a");
  EXPECT_TRUE(flushed(point));
  EXPECT_EQ(plane_.pending_tells(), 1U);
}

TEST_P(ClientPlaneTest, AFlushDoesNotWaitForAnAskThatWasCancelledUnsent) {
  greet("a", a_, 1);
  if (smart_) table(a_.key, 1);
  EXPECT_EQ(tell("sent"), Errc::ok);
  std::uint64_t slot = 0;
  pass([&] { slot = plane_.ask({"cart", "x", "waits", {}}, 60s, [](const ReplyView&) {}); });
  ClientPlane::FlushPoint point;
  EXPECT_FALSE(flushed(point));
  pass([&] { plane_.cancel(slot, "cart", "x"); });
  advance(10ms);
  pong("a");
  EXPECT_TRUE(flushed(point));
}

TEST_P(ClientPlaneTest, TheWaitForCreditCountsAgainstAnAsksTime) {
  greet("a", a_, 1);
  if (smart_) table(a_.key, 1);
  ask("sent", 5s);
  const Outcome& late = ask("expires", 2s);
  ask("short", 3100ms);
  ask("long", 100s);
  ClientPlane::FlushPoint point;
  EXPECT_FALSE(flushed(point));
  advance(3s);
  receive("a", wire::Credit{10, 1U << 30});
  EXPECT_THAT(times_left("a"), ElementsAre(5000, 100, 97'000));
  EXPECT_EQ(late.times, 1);
  pong("a");
  EXPECT_FALSE(flushed(point));
  pong("a");
  EXPECT_TRUE(flushed(point));
}

TEST_P(ClientPlaneTest, TheWorkOfACallbackIsNoWaitOfItsAsk) {
  greet("a", a_, 0);
  if (smart_) table(a_.key, 1);
  int endings = 0;
  pass([&] {
    plane_.look(now_ + 3s);
    plane_.ask({"cart", "x", "late", {}}, 2s, [&](const ReplyView&) { ++endings; });
  });
  advance(3500ms);
  receive("a", wire::Credit{10, 1U << 30});
  EXPECT_THAT(times_left("a"), ElementsAre(1500));
  EXPECT_EQ(endings, 0);
}

TEST_P(ClientPlaneTest, TheWaitForASessionCountsAgainstAnAsksTime) {
  ask("waits", 10s);
  advance(3s);
  greet("a", a_);
  if (smart_) table(a_.key, 1);
  EXPECT_THAT(times_left("a"), ElementsAre(7000));
}

TEST_P(ClientPlaneTest, AnAskThatChangesQueuesLosesEachWaitOnce) {
  greet("a", a_, 1);
  if (smart_) table(a_.key, 1);
  ask("sent");
  ask("waits", 10s);
  advance(1s);
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("a")); });
  advance(2s);
  greet("a", a_, 0);
  advance(3s);
  receive("a", wire::Credit{10, 1U << 30});
  EXPECT_THAT(times_left("a"), ElementsAre(4000));
}

TEST_F(SmartClient, TheWaitBehindAFenceCountsAgainstAnAsksTime) {
  greet("a", a_);
  greet("b", b_);
  table(a_.key, 1);
  ask("before the move");
  table(b_.key, 2);
  ask("waits", 10s);
  advance(500ms);
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("a")); });
  EXPECT_THAT(times_left("b"), ElementsAre(9500));
}

TEST_P(ClientPlaneTest, ACallbackThatThrowsIsLoggedAndHarmless) {
  greet("a", a_);
  pass([&] { plane_.ask({"cart", "x", "get", {}}, 1s, [](const ReplyView&) { throw 42; }); });
  pass([&] {
    plane_.ask({"cart", "x", "get", {}}, 1s,
               [](const ReplyView&) { throw std::runtime_error("as asked"); });
  });
  const Outcome& next = ask("get", 1s);
  advance(1200ms);
  EXPECT_EQ(next.times, 1);
  EXPECT_THAT(port_.lines, UnorderedElementsAre(HasSubstr("api.callback_threw error=as asked"),
                                                HasSubstr("not a std::exception")));
}

// It would keep the lock, and no answer could be read that makes room.
TEST(ClientPlane, ACallbackThatAsksAgainAtOnceDoesNotHoldUpThePass) {
  constexpr int kEndless = 1'000'000;
  FakePort port;
  PlaneSettings settings;
  settings.pending_asks = 1;
  ClientPlane plane(settings, port);
  int refused = 0;
  std::function<void()> ask = [&] {
    plane.ask({"cart", "x", "get", {}}, 60s, [&](const ReplyView& reply) {
      if (reply.error == Errc::overloaded && ++refused < kEndless) ask();
    });
  };
  const Time now = Time{} + 1h;
  plane.begin(now);
  ask();
  ask();
  plane.end();
  EXPECT_GT(refused, 0);
  EXPECT_LT(refused, kEndless);
  EXPECT_EQ(plane.next_deadline(), now) << "the next pass goes on with it";
}

// The node tells at the same deadline whether the entity has begun with it.
TEST_P(ClientPlaneTest, AnAskThatWasSentWaitsALittleForTheWordOfItsNode) {
  const Outcome& waits = ask("waits", 1s);
  advance(1010ms);
  EXPECT_EQ(waits.code, Errc::expired) << "no node has had it";
  greet("a", a_);
  if (smart_) table(a_.key, 1);
  const Outcome& told = ask("told", 1s);
  const Outcome& silent = ask("silent", 1s);
  advance(1010ms);
  EXPECT_EQ(told.times + silent.times, 0);
  answer_first("a", Errc::expired);
  EXPECT_EQ(told.code, Errc::expired);
  advance(100ms);
  EXPECT_EQ(silent.code, Errc::timeout);
}

TEST_P(ClientPlaneTest, KnowsWhenEveryNodeHasRefusedIt) {
  const auto reject = [&](const std::string& address, std::uint32_t retry) {
    pass([&] { plane_.sessions().on_connected(port_.peers.at(address)); });
    receive(address,
            wire::Reject{static_cast<std::uint16_t>(Errc::cluster_mismatch), "other", retry});
  };
  reject("a", 0);
  EXPECT_FALSE(plane_.sessions().refused_by_all());
  reject("b", 500);  // it may be better later
  EXPECT_FALSE(plane_.sessions().refused_by_all());
  reject("b", 0);
  EXPECT_TRUE(plane_.sessions().refused_by_all());
  EXPECT_EQ(plane_.sessions().troubles().at("a").code(), Errc::cluster_mismatch);
  welcome("b", b_);
  EXPECT_FALSE(plane_.sessions().refused_by_all());
}

TEST_P(ClientPlaneTest, ASecondAddressOfOneNodeTakesOverOnlyWhenTheFirstIsLost) {
  greet("a", a_);
  greet("b", a_);
  ask("one");
  EXPECT_THAT(sent("a"), ElementsAre("one"));
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("b")); });
  EXPECT_EQ(outcomes_["one"].times, 0);
  greet("b", a_);
  pass([&] { plane_.sessions().on_disconnected(port_.peers.at("a")); });
  EXPECT_EQ(outcomes_["one"].code, Errc::unknown_outcome);
  ask("two");
  EXPECT_THAT(sent("b"), ElementsAre("two"));
}

}  // namespace
}  // namespace shardbus::client

// Asks of this process: answered here, over a link, and ended when their way is gone.
#include "plane_fixture.hpp"

namespace shardbus::runtime {
namespace {

// Throws what is no std::exception wherever it can.
class Thrower final : public Entity {
 public:
  void handle(Delivery& delivery) override {
    if (delivery.method == "throw") throw 7;
    (void)delivery.port.answer({Errc::ok, {}, {}});
  }
  bool save(std::string&) override { throw 7; }
};

using DataPlaneTest = TwoPlanesTest;

TEST_F(DataPlaneTest, LocalEntityAnswers) {
  pass(a_, [&] {
    a_.host("echo");
    a_.own("echo");
  });
  Outcome outcome;
  ask_a(outcome);
  EXPECT_EQ(outcome.times, 1);
  EXPECT_EQ(outcome.error, Errc::ok);
  EXPECT_EQ(outcome.payload, "hello");
}

TEST_F(DataPlaneTest, WhatWaitsForAnOwnerMayBeAskedAgainOfTheNextIncarnation) {
  Outcome outcome;
  ask_a(outcome);
  EXPECT_EQ(outcome.times, 0);
  pass(a_, [&] { a_.plane->retire("a newer incarnation is known"); });
  EXPECT_EQ(outcome.times, 1);
  EXPECT_EQ(outcome.error, Errc::not_ready);
}

TEST_F(DataPlaneTest, ARetiredPlaneDoesNotHandleWhatWaitedForAFence) {
  std::vector<std::string> notes;
  Outcome outcome;
  pass(a_, [&] {
    a_.host_type("log", [&](const Context&) { return std::make_unique<Recorder>(notes); });
    a_.owner("log", key_of(2));
    EXPECT_EQ(a_.plane->tell({"log", "id", "note", "sent"}), Errc::ok);
    a_.own("log", 2);
    a_.ask({"log", "id", "note", "held"}, 1s, outcome);
  });
  pass(a_, [&] { a_.plane->retire("a newer incarnation is known"); });
  EXPECT_EQ(notes, std::vector<std::string>{});
  EXPECT_EQ(outcome.times, 1);
  EXPECT_FALSE(outcome.error == Errc::ok || error_info(outcome.error).may_have_happened);
}

// A fence that follows the forwarded messages can pass those that the node itself has sent.
TEST_F(DataPlaneTest, AFormerOwnerFencesBothOfItsWaysBeforeASplit) {
  const ShardName shard{"log", ShardId{0}};
  const TableEntry entry{key_of(2), TestNode::generation(2)};
  connect();
  pass(b_, [&] { b_.host("log"); });
  pass(a_, [&] {
    a_.host("log");
    a_.own("log");
    a_.plane->cluster().on_region_command(key_of(1),
                                          BeginHandoff{shard, entry.generation, entry.owner});
  });
  exchange();
  pass(a_, [&] { a_.owner("log", entry.owner, 2); });
  a_.listener.control.clear();
  const PartitionCommand prepare{PartitionCommand::Step::prepare,
                                 TestNode::generation(3),
                                 {"log", kShards, {}},
                                 {shard.shard},
                                 entry};
  pass(a_, [&] { a_.plane->cluster().on_region_command(key_of(1), prepare); });
  for (const wire::Kind way : {wire::Kind::stream_fence, wire::Kind::fence}) {
    EXPECT_TRUE(a_.listener.control.empty());
    ASSERT_EQ(a_.wire.link.size(), 1U);
    EXPECT_EQ(Envelopes({a_.wire.link.front().second}).of(way).size(), 1U);
    move(a_, b_);
    move(b_, a_);
  }
  ASSERT_EQ(a_.listener.control.size(), 1U);
  EXPECT_TRUE(std::holds_alternative<PartitionAnswer>(a_.listener.control.front()));
}

// What a callback sends waits until it has returned; what comes then is behind it.
TEST_F(DataPlaneTest, AMessageDoesNotOvertakeWhatACallbackSent) {
  std::vector<std::string> notes;
  pass(a_, [&] {
    a_.host_type("log", [&](const Context&) { return std::make_unique<Recorder>(notes); });
    a_.own("log");
  });
  pass(a_, [&] {
    a_.plane->ask({"log", "x", "note", "first"}, 1s, [&](const ReplyView&) {
      (void)a_.plane->tell({"log", "y", "note", "from the callback"});
    });
    (void)a_.plane->tell({"log", "y", "note", "after it"});
  });
  EXPECT_EQ(notes, (std::vector<std::string>{"first", "from the callback", "after it"}));
}

// The same where the first message still waited for its owner, with others behind it.
TEST_F(DataPlaneTest, ACallbackDoesNotOvertakeWhatIsStillHeld) {
  LateExecutor executor;
  TestNode node(1, {}, &executor);
  std::vector<std::string> notes;
  EntityType type;
  type.name = "log";
  type.options.shard_count = 1;
  type.options.mailbox_messages = 1;
  type.create = [&](const Context&) { return std::make_unique<Recorder>(notes); };
  int refused = 0;
  pass(node, [&] {
    EXPECT_EQ(node.plane->host(std::move(type)), Errc::ok);
    for (int i = 0; i < 3; ++i) {  // one runs, one waits, one is refused at once
      node.plane->ask({"log", "x", "note", "asked"}, 1s, [&](const ReplyView& reply) {
        if (reply.ok()) return;
        ++refused;
        (void)node.plane->tell({"log", "y", "note", "from the callback"});
      });
    }
    (void)node.plane->tell({"log", "y", "note", "held before"});
  });
  pass(node, [&] {
    node.plane->cluster().on_region_command(
        key_of(1), RehomeShard{{"log", ShardId{0}}, 1, TestNode::generation(), {}});
    TypeTable rows{"log", 1, {TableEntry{key_of(1), TestNode::generation()}}};
    node.plane->cluster().on_table({TableVersion{Term{1}, NodeKey{9}, 1}, {rows}});
  });
  pass(node, [&] { executor.run(); });
  EXPECT_EQ(refused, 1);
  std::erase(notes, "asked");
  EXPECT_EQ(notes, (std::vector<std::string>{"held before", "from the callback"}));
}

TEST_F(DataPlaneTest, APlaneThatFollowsAnotherCountsOn) {
  TestNode former(1);
  pass(former, [&] {
    former.host("echo");
    former.own("echo");
  });
  Outcome outcome;
  pass(former, [&] { former.ask({"echo", "x", "say", {}}, 1s, outcome); });
  ASSERT_EQ(outcome.times, 1);
  later(5s);
  pass(former);
  const auto before = former.plane->inspect().status().counters;
  EXPECT_EQ(before.at("replies") + before.at("errors_answered"), 1U);
  TestNode next(1);
  pass(next, [&] { next.plane->count_on(*former.plane); });
  const auto after = next.plane->inspect().status().counters;
  for (const std::string_view name : kCountNames) {
    EXPECT_EQ(after.at(std::string(name)), before.at(std::string(name))) << name;
  }
  EXPECT_GE(next.plane->inspect().uptime(), 5s);
}

TEST_F(DataPlaneTest, SaysInWordsWhyShardsCannotBeReached) {
  TestNode node(1);
  pass(node, [&] {
    node.host("echo");
    node.owner("echo", key_of(2));
    node.plane->cluster().bury(key_of(2));
  });
  EXPECT_EQ(node.plane->inspect().status().unsettled,
            "shard 0 of echo was owned by a node that is gone, and has no new owner yet, and " +
                std::to_string(kShards - 1) + " more shards wait");
}

// Its handler still runs when the shard has moved on without what it does.
TEST_F(DataPlaneTest, WhatAnEntityThatWasLeftBehindAnswersDoesNotCount) {
  LateExecutor executor;
  TestNode node(1, {}, &executor);
  pass(node, [&] {
    node.host("echo");
    node.own("echo");
  });
  Outcome running;
  Outcome waiting;
  pass(node, [&] {
    node.ask({"echo", "id", "silence", "x"}, 60s, running);
    node.ask({"echo", "id", "say", "x"}, 60s, waiting);
    executor.begin();
    node.plane->cluster().on_region_command(
        key_of(9),
        BeginHandoff{{"echo", shard_of("id", kShards)}, TestNode::generation(2), key_of(2)});
  });
  later(node.plane->config().handoff_timeout);
  pass(node);
  EXPECT_EQ(running.error, Errc::unknown_outcome);
  pass(node, [&] { executor.run(); });
  EXPECT_EQ(running.times, 1);
  EXPECT_EQ(waiting.times, 0);
  EXPECT_EQ(node.plane->inspect().status().counters.at("parked_in_moves"), 3U)
      << "head, message and tail";
}

TEST_F(DataPlaneTest, APatientSplitIsPutOffByALongHandler) {
  LateExecutor executor;
  TestNode node(1, {}, &executor);
  const ShardId root = shard_of("id", kShards), half{kShards};
  const TableEntry entry{key_of(1), TestNode::generation()};
  Outcome running;
  pass(node, [&] {
    node.host("echo");
    node.own("echo");
    node.plane->cluster().on_region_command(
        key_of(1), RehomeShard{{"echo", half}, kShards, entry.generation, {}});
    node.ask({"echo", "id", "silence", "x"}, 60s, running);
  });
  const PartitionCommand split{.step = PartitionCommand::Step::change,
                               .ticket = {Term{1}, key_of(1), 2},
                               .type = {"echo", kShards, {1, {{half, root, root, 1}}}},
                               .shards = {root, half},
                               .entry = entry,
                               .patient = true};
  pass(node, [&] {
    executor.begin();
    node.plane->cluster().on_region_command(key_of(1), split);
  });
  for (int i = 0; i < 4; ++i) {
    later(node.plane->config().handoff_timeout);
    pass(node);
  }
  EXPECT_EQ(running.times, 0) << running.text;
  const auto& answer = std::get<PartitionAnswer>(node.listener.control.back());
  EXPECT_NE(answer.refusal.find("is still running silence"), std::string::npos) << answer.refusal;
  pass(node, [&] { executor.run(); });
}

// A tell of `a_` to a durable type has reached `b_` after the shard was taken from it.
class LateTell : public DataPlaneTest {
 protected:
  LateTell() {
    HostedType durable{"log", kShards};
    durable.placement.persistence = Persistence::state;
    connect();
    pass(b_, [&] {
      b_.own("log");
      b_.plane->cluster().set_known_types({durable});
      b_.owner("log", kNoNode, 2);
    });
    pass(a_, [&] {
      a_.owner("log", key_of(2));
      EXPECT_EQ(a_.plane->tell({"log", "id", "note", "late"}), Errc::ok);
    });
    exchange();
  }
  Envelopes sent_to_next_owner() {
    b_.wire.link.clear();
    later(200ms);
    pass(b_, [&] { b_.owner("log", key_of(1), 3); });
    std::vector<std::string> frames;
    for (const auto& [to, frame] : b_.wire.link) frames.push_back(frame);
    return Envelopes(frames);
  }
  void outlast_held_wait() {
    for (Duration waited{}; waited <= b_.plane->config().held_wait; waited += 500ms) {
      later(500ms);
      pass(a_);
      pass(b_);
      exchange();
    }
  }
  void expect_dead_letter() {
    pass(b_);
    const Envelopes sent = sent_to_next_owner();
    const std::vector<wire::Envelope> tells = sent.of(wire::Kind::tell);
    ASSERT_EQ(tells.size(), 1U);
    EXPECT_EQ(tells.front().message.method, InterruptedTells::kMethod);
    EXPECT_EQ(tells.front().message.payload, "late");
  }
};

TEST_F(LateTell, IsForwardedToTheNextOwner) {
  const Envelopes sent = sent_to_next_owner();
  EXPECT_EQ(sent.of(wire::Kind::stream_message).size(), 1U);
  EXPECT_TRUE(sent.of(wire::Kind::tell).empty());
}

TEST_F(LateTell, BecomesADeadLetterIfNoCoordinatorAnswers) {
  outlast_held_wait();
  expect_dead_letter();
}

TEST_F(LateTell, WaitsForTheNextOwnerIfItsNodeLeaves) {
  b_.plane->parts().entities.watchdog.begin_leave();
  outlast_held_wait();
  const Envelopes sent = sent_to_next_owner();
  EXPECT_EQ(sent.of(wire::Kind::stream_message).size(), 1U);
  EXPECT_TRUE(sent.of(wire::Kind::tell).empty());
}

// Neither a move nor a loss of the shard waits for what the pool has not begun, and the pool never
// begins it.
TEST_F(DataPlaneTest, WhatThePoolHasNotBegunMovesOn) {
  LateExecutor executor;
  TestNode node(1, {}, &executor);
  std::vector<std::string> notes;
  pass(node, [&] {
    node.host_type("log", [&](const Context&) { return std::make_unique<Recorder>(notes); });
    node.own("log");
  });
  const ShardName shard{"log", shard_of("id", kShards)};
  Outcome moved;
  pass(node, [&] {
    node.ask({"log", "id", "note", "x"}, 60s, moved);
    node.plane->cluster().on_region_command(
        key_of(9), BeginHandoff{shard, TestNode::generation(2), key_of(2)});
  });
  EXPECT_EQ(node.plane->parts().shards.find_type("log")->shards[shard.shard.value].region.state(),
            RegionState::sending);
  pass(node, [&] { executor.run(); });
  EXPECT_TRUE(notes.empty());
  EXPECT_EQ(moved.times, 0) << "whoever gets it answers";

  pass(node, [&] { node.own("log", 3); });
  Outcome lost;
  pass(node, [&] {
    node.ask({"log", "id", "note", "y"}, 60s, lost);
    node.owner("log", key_of(2), 4);
  });
  pass(node, [&] { executor.run(); });
  EXPECT_TRUE(notes.empty());
}

TEST_F(DataPlaneTest, AskOverALink) {
  connect();
  b_owns();
  Outcome outcome;
  ask_a(outcome);
  EXPECT_EQ(outcome.times, 0);
  exchange();
  EXPECT_EQ(outcome.times, 1);
  EXPECT_EQ(outcome.payload, "hello");
}

TEST_F(DataPlaneTest, TellsThatStillWaitAtTheEndAreCountedAndTold) {
  pass(a_, [&] {
    a_.host("echo");
    EXPECT_EQ(a_.plane->tell({"echo", "x", "say", "for an owner"}), Errc::ok);
    EXPECT_EQ(a_.plane->tell({"other", "x", "say", "for its type"}), Errc::ok);
    a_.plane->abandon(Errc::stopped, "the node stopped");
  });
  EXPECT_EQ(a_.plane->inspect().status().counters["tells_dropped"], 2U);
  EXPECT_EQ(a_.plane->inspect().status().counters["held_messages"], 0U);
}

TEST_F(DataPlaneTest, AHandlerSeesTheNodeThatSentTheMessage) {
  connect();
  b_owns();
  Outcome outcome;
  ask_a(outcome, "sender");
  exchange();
  EXPECT_EQ(outcome.payload, std::to_string(key_of(1).value));
}

TEST_F(DataPlaneTest, AnEntityHandlesMessagesInOrderOfArrival) {
  std::vector<std::string> notes;
  connect();
  pass(b_, [&] {
    b_.host_type("log", [&](const Context&) { return std::make_unique<Recorder>(notes); });
    b_.own("log");
  });
  pass(a_, [&] { a_.owner("log", key_of(2)); });
  pass(a_, [&] { (void)a_.plane->tell({"log", "y", "note", "of the other node"}); });
  pass(b_, [&] {
    b_.plane->ask({"log", "y", "note", "first"}, 1s, [&](const ReplyView&) {
      (void)b_.plane->tell({"log", "y", "note", "from the callback"});
    });
    for (const auto& [node, frame] : a_.wire.link) b_.plane->peers().on_frame(1, frame);
    (void)b_.plane->tell({"log", "y", "note", "after it"});
  });
  EXPECT_EQ(notes, (std::vector<std::string>{"first", "from the callback", "of the other node",
                                             "after it"}));
}

TEST_F(DataPlaneTest, ManyAsksOverALinkRunIntoNoCreditTrap) {
  connect();
  b_owns();
  std::vector<Outcome> outcomes(40'000);  // more than twice the credit of a peer
  std::size_t sent = 0;
  while (sent < outcomes.size()) {
    pass(a_, [&] {
      for (int i = 0; i < 10'000; ++i) {
        a_.ask({"echo", "id", "say", "x"}, 1000ms, outcomes[sent++]);
      }
    });
    exchange();
  }
  for (const Outcome& outcome : outcomes) ASSERT_EQ(outcome.error, Errc::ok);
  for (const Outcome& outcome : outcomes) ASSERT_EQ(outcome.times, 1);
}

// The sender once counted fences and moves, and the receiver did not: in the end the link stood
// still.
TEST_F(DataPlaneTest, RoutingKindsUseNoCredit) {
  connect();
  b_owns();
  for (int i = 0; i < 20; ++i) {  // more than the credit of a peer
    pass(a_, [&] {
      for (int j = 0; j < 1000; ++j) {
        const wire::FenceOk answer{{"none", ShardId{0}}, 1, 1, {}, key_of(1), false};
        ASSERT_TRUE(a_.plane->links().send(key_of(2), answer));
      }
    });
    exchange();
  }
  Outcome outcome;
  ask_a(outcome);
  exchange();
  EXPECT_EQ(outcome.error, Errc::ok);
  EXPECT_EQ(a_.plane->links().backlog().bounded, 0U);
}

TEST_F(DataPlaneTest, APingDoesNotOvertakeWhatTheSamePassSends) {
  connect();
  b_owns();
  later(2 * a_.plane->config().ping_interval);
  Outcome outcome;
  ask_a(outcome);
  exchange();
  EXPECT_EQ(outcome.error, Errc::ok);
  EXPECT_EQ(outcome.payload, "hello");
  EXPECT_EQ(b_.plane->inspect().status().counters["no_session"], 0U);
}

TEST_F(DataPlaneTest, MoreTypesThanTheProtocolAllowsAreNotTaken) {
  for (std::uint32_t i = 0; i < wire::kTypesMax; ++i) a_.host("t" + std::to_string(i));
  EXPECT_EQ(a_.plane->parts().router.add_type("one-more", kShards), nullptr);
  EXPECT_NE(a_.plane->parts().router.add_type("t7", kShards), nullptr);
}

TEST_F(DataPlaneTest, MoreShardsThanATableHoldsAreNotTaken) {
  EXPECT_NE(a_.plane->parts().router.add_type("large", 65536), nullptr);
  EXPECT_EQ(a_.plane->parts().router.add_type("larger", 16384), nullptr);
  EXPECT_NE(a_.plane->parts().router.add_type("small", 8192), nullptr);
}

// Whoever hears of an expired message may send the next one from within the callback.
TEST_F(DataPlaneTest, ExpiredAsksMayBeRepeatedInTheirCallbacks) {
  int left = 50;
  int ended = 0;
  std::function<void()> again = [&] {
    if (left-- <= 0) return;
    a_.plane->ask({"nobody", "id", "say", ""}, 10s, [&](const ReplyView& reply) {
      EXPECT_EQ(reply.error, Errc::no_such_type);
      ++ended;
      again();
    });
  };
  pass(a_, [&] {
    for (int i = 0; i < 10; ++i) again();
  });
  for (int i = 0; i < 20; ++i) {
    later(a_.plane->config().unknown_type_wait);
    pass(a_);
    later(1s);
    pass(a_);
  }
  EXPECT_EQ(ended, 50);
  EXPECT_EQ(a_.plane->inspect().status().counters["held_messages"], 0U);
  EXPECT_EQ(a_.plane->inspect().status().counters["held_bytes"], 0U);
}

// A client had written the address into a payload. The envelope with it broke the link, and all
// that others had asked over it ended in unknown_outcome.
TEST_F(DataPlaneTest, AnAnswerToAnAddressThatCannotBeGoesNowhere) {
  connect();
  pass(a_, [&] {
    a_.plane->answer({key_of(2).value, std::uint64_t{1} << 60}, {Errc::ok, {}, "x"});
    a_.plane->answer({UINT64_MAX, 1}, {Errc::ok, {}, "x"});
  });
  EXPECT_TRUE(a_.wire.link.empty());
  EXPECT_EQ(a_.plane->inspect().status().counters["late_answers"], 2U);
}

// More than the way back holds: whoever asked hears at once that there is no reply.
TEST_F(DataPlaneTest, RepliesWithoutRoomOnTheirWayEndTheirAsks) {
  connect();
  b_owns();
  std::vector<Outcome> outcomes(320);
  pass(a_, [&] {
    for (Outcome& outcome : outcomes) a_.ask({"echo", "id", "big", ""}, 1000ms, outcome);
  });
  exchange();
  int without = 0;
  for (const Outcome& outcome : outcomes) {
    EXPECT_EQ(outcome.times, 1);
    without += outcome.error == Errc::unknown_outcome ? 1 : 0;
  }
  EXPECT_GT(without, 0);
  EXPECT_LT(without, 60);
}

TEST_F(DataPlaneTest, AReplyThatIsTooLargeIsAnError) {
  connect();
  b_owns();
  Outcome outcome;
  ask_a(outcome, "large");
  exchange();
  EXPECT_EQ(outcome.error, Errc::handler_failed);
}

// Messages of any size: no frame is longer than the other side takes.
TEST_F(DataPlaneTest, FramesKeepTheirLimit) {
  connect();
  b_owns();
  const std::string big(wire::kPayloadBytesMax, 'x');
  const std::string small(60'000, 'y');
  std::vector<Outcome> outcomes(8);
  pass(a_, [&] {
    for (std::size_t i = 0; i < outcomes.size(); ++i) {
      a_.ask({"echo", "id", "say", i % 2 == 0 ? small : big}, 1000ms, outcomes[i]);
    }
  });
  for (const auto& [node, frame] : a_.wire.link) EXPECT_LE(frame.size(), wire::kPeerFrameBytesMax);
  exchange();
  for (const Outcome& outcome : outcomes) EXPECT_EQ(outcome.error, Errc::ok);
}

// Factories, handlers, save, load and callbacks may throw whatever they like.
TEST_F(DataPlaneTest, UserCodeThatThrowsHarmsNobody) {
  pass(a_, [&] {
    a_.host_type("bad", [](const Context&) { return std::make_unique<Thrower>(); });
    a_.host_type("none", [](const Context&) { return std::unique_ptr<Entity>(); });
    a_.own("bad");
    a_.own("none");
  });
  Outcome outcome;
  pass(a_, [&] { a_.ask({"none", "id", "say", ""}, 1000ms, outcome); });
  EXPECT_EQ(outcome.error, Errc::handler_failed);
  pass(a_, [&] { a_.ask({"bad", "id", "throw", ""}, 1000ms, outcome); });
  EXPECT_EQ(outcome.error, Errc::handler_failed);
  pass(a_, [&] {
    a_.plane->ask({"bad", "id", "say", ""}, 1000ms, [](const ReplyView&) { throw 7; });
  });
  const auto move = [&](std::uint64_t counter) {
    const Generation next{Term{1}, NodeKey{9}, counter};
    for (std::uint32_t i = 0; i < kShards; ++i) {
      a_.plane->cluster().on_region_command(key_of(1),
                                            BeginHandoff{{"bad", ShardId{i}}, next, key_of(2)});
    }
  };
  pass(a_, [&] { move(5); });
  EXPECT_EQ(a_.plane->inspect().status().counters["states_lost"], 0U);
  EXPECT_EQ(a_.plane->inspect().status().counters["moves_refused"], 1U);
  EXPECT_EQ(a_.plane->inspect().status().shards_owned,
            kShards + 1);  // those of "none", and the refused one
}

// A joiner that was slow is forgotten and then comes in all the same.
TEST_F(DataPlaneTest, DeadNodeIsUnknownOutcomeAndTheNextAskWaitsForTheNextTable) {
  connect();
  b_owns();
  Outcome first;
  ask_a(first, "silence");
  exchange();
  pass(a_, [&] { a_.plane->cluster().bury(key_of(2)); });
  EXPECT_EQ(first.error, Errc::unknown_outcome);
  Outcome second;
  ask_a(second);
  EXPECT_EQ(second.times, 0);
  pass(a_, [&] { a_.owner("echo", key_of(2)); });  // an old table still names it
  EXPECT_EQ(second.times, 0);
  pass(a_, [&] {
    a_.host("echo");
    const Generation next{Term{1}, NodeKey{9}, 2};
    TypeTable rows{"echo", kShards, {}};
    rows.entries.assign(kShards, TableEntry{key_of(1), next});
    for (std::uint32_t i = 0; i < kShards; ++i) {
      a_.plane->cluster().on_region_command(key_of(1),
                                            RehomeShard{{"echo", ShardId{i}}, kShards, next, {}});
    }
    a_.plane->cluster().on_table({TableVersion{Term{1}, NodeKey{9}, 2}, {rows}});
  });
  EXPECT_EQ(second.times, 1);
  EXPECT_EQ(second.payload, "hello");
}

TEST_F(DataPlaneTest, DeadlineOfASentAskIsATimeout) {
  connect();
  b_owns();
  Outcome outcome;
  ask_a(outcome, "silence", 100ms);
  exchange();
  later(99ms);
  pass(a_);
  EXPECT_EQ(outcome.times, 0);
  EXPECT_LE(a_.plane->next_deadline(), now_ + 10ms);
  later(10ms);
  pass(a_);
  EXPECT_EQ(outcome.error, Errc::timeout);
  EXPECT_EQ(outcome.times, 1);
}

TEST_F(DataPlaneTest, AtTheEndWhatWasSentIsOfUnknownOutcome) {
  connect();
  b_owns();
  pass(a_, [&] { a_.host("other"); });  // nobody owns its shards yet
  Outcome sent;
  Outcome held;
  ask_a(sent, "silence");
  pass(a_, [&] { a_.ask({"other", "id", "say", "x"}, 1000ms, held); });
  exchange();
  pass(a_, [&] { a_.plane->abandon(Errc::stopped, "the node stops"); });
  EXPECT_EQ(sent.error, Errc::unknown_outcome);
  EXPECT_EQ(held.error, Errc::stopped);
}

// A callback that asks again at once, many times over.
struct Chain {
  TestNode& node;
  int left;
  int deepest = 0;
  int depth = 0;
  void next() {
    if (left-- <= 0) return;
    node.plane->ask({"echo", "id", "say", ""}, 1000ms, [this](const ReplyView&) {
      deepest = std::max(deepest, ++depth);
      next();
      --depth;
    });
  }
};

TEST_F(DataPlaneTest, AfterTheEndEveryCallIsRefused) {
  Outcome outcome;
  pass(a_, [&] { a_.plane->abandon(Errc::stopped, "the test stops"); });
  pass(a_, [&] {
    EXPECT_EQ(a_.plane->tell({"echo", "x", "say", {}}), Errc::stopped);
    a_.plane->ask({"echo", "x", "say", {}}, 1s, [&](const ReplyView& reply) {
      ++outcome.times;
      outcome.error = reply.error;
    });
  });
  EXPECT_EQ(outcome.times, 1);
  EXPECT_EQ(outcome.error, Errc::stopped);
  pass(a_, [&] { a_.plane->ask({"echo", "x", "say", {}}, 1s, [](const ReplyView&) { throw 1; }); });
}

TEST_F(DataPlaneTest, CallbacksThatAskAgainDoNotRecurse) {
  pass(a_, [&] {
    a_.host("echo");
    a_.own("echo");
  });
  Chain chain{a_, 100'000};
  pass(a_, [&] { chain.next(); });
  EXPECT_GT(chain.left, 0) << "a chain must not hold up the network";
  while (a_.plane->next_deadline() <= now_) pass(a_);
  EXPECT_LT(chain.left, 0);
  EXPECT_LE(chain.deepest, 8);
}

TEST_F(DataPlaneTest, CallbacksThatAreRefusedAndAskAgainDoNotRecurse) {
  Chain chain{a_, 100'000};
  pass(a_, [&] {
    chain.left = 100'000;
    a_.plane->ask({"$none", "", "x", ""}, 1000ms, [&](const ReplyView&) {});
  });
  DataConfig config;
  config.pending_asks = 0;
  TestNode full(3, config);
  Chain refused{full, 100'000};
  pass(full, [&] { refused.next(); });
  while (full.plane->next_deadline() <= now_) pass(full);
  EXPECT_LT(refused.left, 0);
  EXPECT_LE(refused.deepest, 8);
}

// A coordinator that takes over ends a move of its predecessor's term.
TEST_F(DataPlaneTest, FreezeOfAnOlderTermIsAnswered) {
  pass(a_, [&] {
    a_.host("echo");
    const ShardName shard{"echo", ShardId{0}};
    const Generation old{Term{1}, NodeKey{9}, 5};
    a_.plane->cluster().on_region_command(key_of(1), PrepareHandoff{shard, old, key_of(2)});
    a_.plane->cluster().on_region_command(key_of(1), ReportRequest{Term{2}, key_of(1)});
    a_.listener.control.clear();
    a_.plane->cluster().on_region_command(key_of(1), FreezeShard{shard, old, key_of(2)});
  });
  ASSERT_EQ(a_.listener.control.size(), 1U);
  const auto* answer = std::get_if<RegionAnswer>(&a_.listener.control[0]);
  ASSERT_NE(answer, nullptr);
  EXPECT_EQ(answer->kind, RegionAnswerKind::frozen);
}

// Found by the simulator: an older owner, whose ACK was lost, would go on with what was handled
// here and beyond.
TEST_F(DataPlaneTest, WhatWasGivenToADeadNodeIsReported) {
  connect();
  const NodeKey self = a_.plane->config().self.key;
  const ShardName shard{"echo", ShardId{1}};
  pass(a_, [&] {
    a_.host("echo");
    a_.own("echo");
  });
  pass(a_, [&] {
    a_.plane->cluster().on_region_command(self,
                                          BeginHandoff{shard, TestNode::generation(2), key_of(2)});
  });
  pass(a_, [&] { a_.plane->parts().topology.on_gone(key_of(2), "its process ended"); });
  pass(a_, [&] {
    a_.plane->cluster().on_region_command(self, ReportRequest{Term{1}, NodeKey{9}});
  });
  ASSERT_FALSE(a_.listener.control.empty());
  const auto& report = std::get<RegionReport>(a_.listener.control.back());
  const auto line = std::find_if(report.shards.begin(), report.shards.end(),
                                 [&](const auto& one) { return one.shard == shard; });
  ASSERT_NE(line, report.shards.end());
  EXPECT_EQ(line->state, RegionState::forward);
  EXPECT_EQ(line->generation, TestNode::generation(2));
  EXPECT_EQ(line->other, key_of(2));
}

}  // namespace
}  // namespace shardbus::runtime

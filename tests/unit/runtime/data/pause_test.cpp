// After a pause of the process: what waits until the node is judged to be a member still.
#include "plane_fixture.hpp"

namespace shardbus::runtime {
namespace {

using PauseTest = TwoPlanesTest;

// After a pause nothing is handled before the control loop has judged whether the node is still a
// member: not what was on its way, nor what this process itself sends.
TEST_F(PauseTest, NothingIsHandledBeforeAPauseIsJudged) {
  pass(a_, [&] {
    a_.host("echo");
    a_.own("echo");
  });
  Outcome outcome;
  a_.listener.looks = false;
  ask_a(outcome);
  EXPECT_TRUE(a_.plane->held());
  EXPECT_EQ(outcome.times, 0);
  EXPECT_LE(a_.plane->next_deadline(), now_ + 1ms);
  a_.listener.looks = true;
  pass(a_);
  EXPECT_EQ(outcome.error, Errc::ok);
  EXPECT_EQ(outcome.payload, "hello");
  EXPECT_TRUE(a_.plane->inspect().marks().has(Mark::pass_held));
}

TEST_F(PauseTest, WhatComesAfterAPauseInTheMidstOfAPassWaitsForTheJudgement) {
  pass(a_, [&] {
    a_.host("echo");
    a_.own("echo");
  });
  Outcome outcome;
  pass(a_, [&] {
    a_.listener.looks = false;
    a_.plane->look(now_);
    a_.ask({"echo", "e", "say", "hello"}, 1000ms, outcome);
  });
  EXPECT_TRUE(a_.plane->held());
  EXPECT_EQ(outcome.times, 0);
  a_.listener.looks = true;
  pass(a_);
  EXPECT_EQ(outcome.error, Errc::ok);
}

// A smart client's first messages go in the node's name, and its fence is answered before they run.
TEST_F(PauseTest, WhatAClientSendsDirectlyWaitsBehindWhatWentInTheNodesName) {
  std::vector<std::string> order;
  pass(a_, [&] {
    a_.host_type("echo", [&](const Context&) { return std::make_unique<Recorder>(order); });
    a_.own("echo");
  });
  Outcome outcome;
  a_.listener.looks = false;  // so that it waits
  pass(a_, [&] { a_.ask({"echo", "e", "say", "1"}, 1000ms, outcome); });
  a_.listener.looks = true;
  pass(a_, [&] {
    wire::Message message;
    message.kind = wire::Kind::ask;
    message.type = "echo";
    message.id = "e";
    message.method = "say";
    message.payload = "2";
    (void)a_.plane->parts().router.submit_direct(77, message, now_ + 1s, {}, nullptr);
  });
  EXPECT_EQ(order, (std::vector<std::string>{"1", "2"}));
}

TEST_F(PauseTest, WhatWaitsForTheJudgementEndsWithTheOldIncarnation) {
  pass(a_, [&] {
    a_.host("echo");
    a_.own("echo");
  });
  Outcome outcome;
  a_.listener.looks = false;
  ask_a(outcome);
  pass(a_, [&] { a_.plane->retire("paused"); });
  a_.listener.looks = true;
  pass(a_);
  EXPECT_EQ(outcome.times, 1);
  EXPECT_EQ(outcome.error, Errc::stale_owner) << "it has not begun";
}

}  // namespace
}  // namespace shardbus::runtime

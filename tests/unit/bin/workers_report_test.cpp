// How shardbusctl joins the members' reports, and what it finds wrong in them.
#include <gtest/gtest.h>

#include "ctl/problems.hpp"
#include "ctl/workers/report.hpp"

namespace workers_report_test {
namespace {

shardbusctl::Json report_with(const char* changes) {
  auto report = shardbusctl::Json::parse(R"({"workers": [], "unhosted": [], "waiting": [],
      "failures": [], "dead_letters": 2, "outbox_oldest_ms": null})");
  report.update(shardbusctl::Json::parse(changes));
  return report;
}

TEST(WorkersReport, JoinsMembersAndNamesAnOlderOne) {
  const auto troubled = report_with(R"({"unhosted": ["c\u001b"], "outbox_oldest_ms": 185000,
      "waiting": [{"type": "seat", "entities": 2, "why": "no version 2"}]})");
  shardbusctl::MemberReplies replies;
  replies.emplace("a", troubled);
  replies.emplace("b", troubled);
  replies.emplace("c", report_with("{}"));
  replies.emplace("old", shardbus::Status(shardbus::Errc::no_such_method));
  const auto joined = shardbusctl::join_workers(replies);
  EXPECT_EQ(joined.at("dead_letters"), 6);
  EXPECT_EQ(joined.at("unhosted").size(), 1U);
  EXPECT_EQ(shardbusctl::render_workers(joined),
            "none\n\n"
            "PROBLEM: No worker hosts c\\x1b\n"
            "PROBLEM: 4 seat entities wait: no version 2\n"
            "PROBLEM: 6 messages have become dead letters since startup "
            "(see `shardbusctl dead-letters`)\n"
            "PROBLEM: An outbox message has waited for 3 min\n"
            "No report from old: its release does not report workers\n");
}

TEST(WorkersReport, NamesEachAbsentReleaseAndTheLatestDeadLetter) {
  shardbusctl::MemberReplies replies;
  replies.emplace("a", report_with(R"({"dead_letter_ago_ms": 7200000, "waiting": [
      {"type": "seat", "entities": 2, "why": "", "needs": "the method hold", "release": 3},
      {"type": "seat", "entities": 1, "why": "", "needs": "version 9", "release": null}]})"));
  replies.emplace("b", report_with(R"({"dead_letter_ago_ms": 5000})"));
  replies.emplace("c", report_with(R"({"dead_letters": 0})"));
  EXPECT_EQ(shardbusctl::render_workers(shardbusctl::join_workers(replies)),
            "none\n\n"
            "PROBLEM: 2 seat entities wait: no host has the method hold; run release 3 again, "
            "or retire it (see `shardbusctl releases seat`)\n"
            "PROBLEM: 1 seat entity waits: no host has version 9; start a host that has it\n"
            "PROBLEM: 4 messages have become dead letters since startup, the latest 5 s ago "
            "(see `shardbusctl dead-letters`)\n");
}

TEST(WorkersReport, OldFailuresAndYoungMessagesAreNoProblem) {
  const auto report = report_with(R"({"outbox_oldest_ms": 59999, "dead_letter_ago_ms": 3600000,
      "failures": [{"type": "cart", "method": "pay", "count": 9, "ago_ms": 60000}]})");
  EXPECT_TRUE(shardbusctl::application_problems(report).empty());
}

}  // namespace
}  // namespace workers_report_test

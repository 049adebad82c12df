// How shardbusctl joins the releases of members that know different things.
#include <gtest/gtest.h>

#include "ctl/releases/render.hpp"
#include "ctl/releases/report.hpp"

namespace releases_report_test {
namespace {

using shardbusctl::Json;

// A negative count of hosts stands for a retired release.
Json reply_with(bool stored, const std::vector<std::pair<std::string, int>>& hosts,
                const char* waiting = "[]") {
  Json releases = Json::array();
  for (const auto& [digest, count] : hosts) {
    releases.push_back({{"number", releases.size() + 1},
                        {"release", digest},
                        {"version", 1},
                        {"since_ms", 0},
                        {"retired", count < 0},
                        {"running", count > 0},
                        {"hosts", std::max(count, 0)}});
  }
  const Json type = {{"type", "cart"},
                     {"stored", stored},
                     {"releases", releases},
                     {"waiting", Json::parse(waiting)}};
  return {{"types", Json::array({type})}};
}

TEST(ReleasesReport, SumsByDigestAndNamesAnOlderMember) {
  shardbusctl::MemberReplies replies;
  replies.emplace("a", reply_with(false, {{"aa", 1}, {"bb", 0}},
                                  R"([{"needs": "x\u001b", "number": 2, "entities": 3}])"));
  replies.emplace("b", reply_with(false, {{"bb", 0}, {"aa", 2}},
                                  R"([{"needs": "x\u001b", "number": 1, "entities": 4},
                                      {"needs": "y", "number": null, "entities": 1}])"));
  replies.emplace("c", reply_with(false, {{"cc", 0}}));
  replies.emplace("old", shardbus::Status(shardbus::Errc::no_such_method));
  EXPECT_EQ(shardbusctl::render_releases(shardbusctl::join_releases(replies), 180'000),
            "TYPE  RELEASE  DIGEST  VERSION  AGE    HOSTS  STATE\n"
            "cart        1  aa            1  3 min      3  running\n"
            "cart        2  bb            1  3 min      0  absent\n"
            "cart        -  cc            1  3 min      0  absent\n"
            "WAITING: 1 entity waits for y; start a host that has it\n"
            "WAITING: 7 entities wait for x\\x1b; run release 2 again, or give it up with "
            "`shardbusctl releases retire cart 2`\n"
            "These releases are not stored; the numbers are those of node a.\n"
            "No report from old: it is older than 0.4.0, and keeps no releases\n");
}

TEST(ReleasesReport, AMemberThatLagsDoesNotHideAStoredRetirement) {
  shardbusctl::MemberReplies replies;
  replies.emplace("a", reply_with(true, {{"aa", 0}, {"bb", 0}}));
  replies.emplace("b", reply_with(true, {{"aa", 0}, {"bb", -1}}));
  const Json type = shardbusctl::join_releases(replies).at("types").at(0);
  EXPECT_EQ(type.at("releases").at(1).at("state"), "retired");
}

TEST(ReleasesReport, ARetirementInMemoryIsRepeatedOnlyWhereItIsMissing) {
  shardbusctl::MemberReplies replies;
  replies.emplace("a", reply_with(false, {{"aa", 1}, {"bb", -1}}));
  replies.emplace("b", reply_with(false, {{"aa", 1}, {"bb", 0}}));
  replies.emplace("c", reply_with(false, {{"bb", 0}}));
  const Json type = shardbusctl::join_releases(replies).at("types").at(0);
  const Json& release = type.at("releases").at(1);
  EXPECT_EQ(release.at("state"), "absent");
  EXPECT_EQ(shardbusctl::members_to_retire(replies, type, release), std::vector<std::string>{"b"});
}

}  // namespace
}  // namespace releases_report_test

// Who gets which value of a feed, and when.
#include "core/watch/feed.hpp"

#include <gtest/gtest.h>

namespace shardbus::core::feed_test {

struct FeedTest : testing::Test {
  void ask(const std::string& name) { feed.add({.name = {1, name}, .cursor = cursors[name]}); }
  void read(std::string_view value) {
    feed.begin_read();
    feed.end_read(value);
  }
  std::string answers() {
    std::string text;
    while (const auto one = feed.take_due({}, [](const Feed::Waiter&) { return true; })) {
      cursors[one->name.second] = one->cursor;
      text += one->name.second + (one->gets_value ? feed.value() : "=");
    }
    return text;
  }

  Feed feed{7, 1};
  std::map<std::string, WatchCursor> cursors;
};

TEST_F(FeedTest, ANewcomerGetsNoReadThatBeganBeforeIt) {
  ask("a");
  feed.begin_read();
  ask("b");
  feed.end_read("1");
  EXPECT_EQ(answers(), "a1");
  ask("a");
  read("1");
  EXPECT_EQ(answers(), "b1");
}

TEST_F(FeedTest, ASlowWatcherGetsTheLatestWithoutAnotherRead) {
  ask("a");
  read("1");
  EXPECT_EQ(answers(), "a1");
  read("2");
  read("3");
  ask("a");
  EXPECT_EQ(answers(), "a3");
}

TEST_F(FeedTest, AWatcherFromAnotherFeedNeitherGoesBackNorRepeats) {
  ask("a");
  read("2");
  EXPECT_EQ(answers(), "a2");
  feed = Feed(8, 1);
  read("1");
  ask("a");
  EXPECT_EQ(answers(), "");
  read("2");
  EXPECT_EQ(answers(), "a=");
}

TEST_F(FeedTest, AReadThatOutlastsAnAskStillServesItsWatcher) {
  ask("a");
  feed.begin_read();
  cursors["a"] = feed.take({1, "a"}).value().cursor;
  ask("a");
  feed.end_read("1");
  EXPECT_EQ(answers(), "a1");
}

}  // namespace shardbus::core::feed_test

// Views of C++ entities, and the parts of a query that are hard to reach through a node.
#include <gmock/gmock.h>

#include "runtime/views/query_runner.hpp"
#include "runtime/views/view_json.hpp"
#include "shardbus/shardbus.hpp"

namespace shardbus::views_test {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

struct Level {
  int level = 0;
  MSGPACK_DEFINE_MAP(level)
};

struct Tank {
  using StoredEvent = Level;
  Level state;
  void apply(const Level& event) { state.level += event.level; }
  int handle(const int& more, Context& context) {
    more == 0 ? context.erase() : context.emit(Level{more});
    return state.level;
  }
  [[nodiscard]] std::optional<Level> view() const {
    if (state.level < 0) throw std::runtime_error("negative");
    return state.level == 0 ? std::nullopt : std::optional(state);
  }
};

struct OtherView {
  Level state;
  [[nodiscard]] const OtherView* view() const { return this; }
};

TEST(Views, FollowEventsRollbacksAndErasure) {
  Node node = Node::start({.listen = "tcp://127.0.0.1:0", .store = {.url = "memory"}}).value();
  const TypeOptions options{.shard_count = 4, .persistence = Persistence::events, .view = true};
  node.host<Tank>("tank", options, on<int>("fill")).check();
  const auto fill = [&](const char* id, int more) {
    return node.entity("tank", id).ask<int>("fill", more, 60s);
  };
  const auto found = [&] {
    std::vector<std::string> all;
    for (const auto& row : node.query("tank", {{{"level", "<", 9}}, "level", true, 1, {}, 60s}))
      all.push_back(row.value().id + std::to_string(row->as<Level>().value().level));
    return all;
  };
  ASSERT_TRUE(fill("a", 1) && fill("b", 3) && fill("c", 2) && fill("d", 9));
  EXPECT_EQ(fill("a", -5).error().code(), Errc::handler_failed);
  EXPECT_EQ(node.messenger()->ask_and_wait({"tank", "a", "$view", {}}, 60s).value(),
            pack_nothing());
  EXPECT_THAT(found(), ElementsAre("b3", "c2", "a1"));
  ASSERT_TRUE(fill("a", 1) && fill("b", 0) && fill("c", -2));
  EXPECT_THAT(found(), ElementsAre("a2"));

  EXPECT_FALSE(node.query("tank", {.timeout = 60s}).limit(0).next());
  EXPECT_EQ(node.query("none", {.timeout = 60s}).next_page().error().code(), Errc::no_such_type);
  EXPECT_THAT(node.host<Tank>("plain", TypeOptions{.view = true}).text(),
              testing::HasSubstr("durable"));
  EXPECT_THAT(entity_type<OtherView>("other", options).refusal.text(),
              testing::HasSubstr("view()"));
  EXPECT_TRUE(entity_type<OtherView>("other", {}).refusal.ok());
}

TEST(Views, DamagedInputIsRefusedOrStaysReadable) {
  const std::string json = R"({"a":[1,-2,3.0,1e+300,null,true],"b":{"$bin":"ff"},"\u000a":"\"é"})";
  const std::string packed = runtime::view_from_json(json).value();
  EXPECT_EQ(runtime::view_to_json(packed).value(), json);
  EXPECT_FALSE(runtime::view_to_json("\x81\xa1x\xa1\xff"));
  for (std::size_t at = 0; at < json.size(); ++at) {
    EXPECT_FALSE(runtime::view_from_json(json.substr(0, at)));
    for (int byte = 0; byte < 256 && at < packed.size(); ++byte) {
      std::string changed = packed;
      changed[at] = static_cast<char>(byte);
      const auto written = runtime::view_to_json(changed);
      ASSERT_TRUE(!written || runtime::view_from_json(*written)) << at << " " << byte;
    }
  }
}

TEST(Views, ASortMergesManyRunsAndCanBeReadAgain) {
  runtime::RowSorter sorter(true, 20'000);
  for (int i = 0; i < 1000; ++i) sorter.add({std::to_string(1000 + i * 7 % 1000), {}, "view"});
  EXPECT_GT(sorter.file_bytes(), 0);
  for (int round = 0; round < 2; ++round) {
    sorter.rewind();
    for (int key = 1999; key >= 1000; --key, sorter.pop())
      ASSERT_EQ(sorter.front()->key + sorter.front()->view, std::to_string(key) + "view");
    EXPECT_EQ(sorter.front(), nullptr);
  }
}

struct PageOfLevels {
  std::vector<std::pair<std::string, Level>> rows;
  std::optional<std::string> next;
  MSGPACK_DEFINE_MAP(rows, next)
};

// Reads all pages of 5000 views, each page cut short, and gives the rows that the store has read.
std::size_t rows_read_for(runtime::QueryRequest request, std::size_t matches) {
  std::size_t read = 0, found = 0;
  const auto scan = [&read](const store::Scan& range) {
    store::ScanPage page;
    int id = range.from.empty() ? 1000 : std::stoi(range.from) + 1;
    for (; id < 6000 && page.entries.size() < range.limit; ++id, ++read)
      page.entries.push_back({std::to_string(id), "{\"level\":" + std::to_string(id % 1000) + "}"});
    if (id < 6000) page.next = page.entries.back().id + '\0';
    return page;
  };
  runtime::QueryRunner runner(0);
  const auto ask = [&] {
    return runner.run({}, request, {scan, [] { return true; }}).value().reply;
  };
  PageOfLevels page;
  do {
    request.after = page.next;
    const std::string reply = ask();
    EXPECT_TRUE(found != 200 || ask() == reply) << "a page can be repeated";
    page = unpack<PageOfLevels>(reply).value();
    found += page.rows.size();
  } while (page.next);
  EXPECT_EQ(found, matches);
  return read;
}

TEST(Views, PagingReadsEachViewAboutOnce) {
  EXPECT_LT(rows_read_for({.limit = 100}, 5000), 5200);
  EXPECT_EQ(rows_read_for({.order_by = "level", .limit = 100}, 5000), 5000);
  const runtime::FieldValue seven("\x07");
  EXPECT_EQ(
      rows_read_for({.where = {{"level", runtime::Comparison::equal, seven}}, .limit = 100}, 5),
      5000);
}

}  // namespace
}  // namespace shardbus::views_test

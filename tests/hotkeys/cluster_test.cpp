// The remedies on real nodes: from clients, from handlers, and when a node is lost.
#include "integration/control/cluster.hpp"

#include <gmock/gmock.h>

#include <future>
#include <shardbus/read_cache.hpp>
#include <shardbus/split_key.hpp>

namespace shardbus::test::remedies_test {
namespace {

struct Peek {};
struct Hang {};

struct Cell {
  int handle(const int& amount) { return *(value = value.value_or(0) + amount); }
  std::optional<int> handle(const Peek&) { return value; }
  void handle(const Hang&, ReplyPort<int> port) { hanging.push_back(std::move(port)); }
  [[nodiscard]] std::optional<int> save() const { return value; }
  void load(std::optional<int> saved) { value = saved; }

  std::optional<int> value;
  std::vector<ReplyPort<int>> hanging;
};

// Writes and reads a cached, replicated key from inside handlers.
struct Front {
  EntityRef hot(const Context& context) const {
    const auto key = SplitKey::with_shard_count(context.entity("cell", "hot"), 4, 16);
    return cache.wrap(key.value().replicated({"get"}), {"get"});
  }
  Task<int> handle(const int& amount, Context& context) {
    const EntityRef entity = hot(context);
    const Result<int> written = co_await entity.ask_async<int>("add", amount);
    (void)written.value();
    const Result<int> miss = co_await entity.ask_async<int>("get");
    const Result<int> hit = co_await entity.ask_async<int>("get");
    co_return miss.value() + hit.value();
  }
  std::string handle(const Peek&, Context& context) {
    cache.clear();
    const Result<int> got = hot(context).ask<int>("get");
    return got ? std::to_string(*got) : std::string(got.error().name());
  }
  [[nodiscard]] int save() const { return 0; }
  void load(int /*nothing*/) {}

  ReadCache cache{{.ttl = 1h}};
};

struct Nodes {
  explicit Nodes(std::uint32_t count, NodeOptions options = {}) {
    options.min_members = count;
    const Persistence fronts = options.store.url.empty() ? Persistence::none : Persistence::state;
    for (char name = 'a'; all.size() < count; ++name) {
      all.push_back(start({name}, all.empty() ? nullptr : &all.front(), options));
      all.back()
          .host<Cell>("cell", {.shard_count = 16}, on<int>("add"), on<Peek>("get"),
                      on<Hang>("hang"))
          .check();
      all.back()
          .host<Front>("front", {.shard_count = 4, .persistence = fronts}, on<int>("add"),
                       on<Peek>("get"))
          .check();
    }
    for (const Node& node : all) node.wait_ready(30s, count).check();
  }
  [[nodiscard]] SplitKey key(std::uint32_t copies) const {
    return SplitKey::open(all[0].entity("cell", "hot"), copies).value();
  }

  std::vector<Node> all;
};

std::string nodes_of(const std::vector<CopyPlacement>& copies) {
  std::string names;
  for (const CopyPlacement& copy : copies) names += copy.node == copy.pinned_to ? copy.node : "?";
  return names;
}

TEST(Remedies, FortyClientsAgreeOnDistinctNodes) {
  const Nodes nodes(5);
  std::vector<std::future<std::string>> placed;
  placed.reserve(40);
  for (std::size_t i = 0; i < 40; ++i) {
    placed.push_back(std::async(std::launch::async, [&nodes, i] {
      const auto key = SplitKey::open(nodes.all[i % 5].entity("cell", "hot"), 5, 30s);
      return nodes_of(key.value().place().value());
    }));
  }
  std::set<std::string> seen;
  for (auto& one : placed) seen.insert(one.get());
  ASSERT_THAT(seen, testing::ElementsAre(testing::UnorderedElementsAreArray(std::string("abcde"))));
  const std::string more = nodes_of(nodes.key(10).place().value());
  EXPECT_THAT(more, testing::StartsWith(*seen.begin()));
  EXPECT_THAT(more, testing::UnorderedElementsAreArray(std::string("aabbccddee")));
  EXPECT_EQ(nodes_of(nodes.key(10).unplace().value()), "??????????");
}

TEST(Remedies, ReadsSurviveTheLossOfAReplica) {
  Nodes nodes(3);
  const Client client = client_of(nodes.all[0]);
  const SplitKey key = SplitKey::open(client.entity("cell", "hot"), 3).value();
  (void)key.place().value();
  const EntityRef hot = key.replicated({"get"}, {.skip_empty = true});
  hot.ask<int>("add", 7).value();
  nodes.all[2].stop();
  for (int i = 0; i < 9; ++i) EXPECT_EQ(hot.ask<int>("get", Peek{}, 30s).value(), 7);
  EXPECT_THAT(nodes_of(key.place().value()), testing::MatchesRegex("[ab]{3}"));
}

TEST(Remedies, RepeatedWritesCountOnceAndCopiesCanBeAdded) {
  const Nodes nodes(1);
  const SplitKey key = nodes.key(4);
  key.copies()[2].with_operation("first").ask<int>("add", 1).value();
  const EntityRef replicas = key.replicated({"get"}).with_retry();
  for (int i = 0; i < 2; ++i) replicas.with_operation("first").ask<int>("add", 1).value();
  for (const EntityRef& copy : key.copies()) EXPECT_EQ(copy.ask<int>("get").value(), 1);
  const EntityRef sum = nodes.key(8).commutative<int>({"get"}, std::plus<>()).with_retry();
  for (int i = 0; i < 30; ++i)
    sum.with_operation(std::to_string(i % 10)).ask<int>("add", 1).value();
  EXPECT_EQ(sum.ask<int>("get").value(), 14);
  sum.passivate().value();
  EXPECT_EQ(sum.ask<int>("get").value(), 0);
}

TEST(Remedies, WorkInsideHandlers) {
  for (const auto& [workers, store] :
       {std::pair{0U, ""}, {1U, ""}, {0U, "memory"}, {1U, "memory"}}) {
    const Nodes nodes(1, {.workers = workers, .store = {store}});
    const EntityRef front = nodes.all[0].entity("front", "f");
    EXPECT_EQ(front.ask<int>("add", 1).value(), 2);
    EXPECT_EQ(front.ask<int>("add", 2).value(), 6);
    EXPECT_EQ(front.ask<std::string>("get").value(), workers == 0 ? "would_deadlock" : "3");
  }
}

TEST(Remedies, RepliesExpireAndWaitersEnd) {
  const Nodes nodes(1);
  Client client = client_of(nodes.all[0]);
  const EntityRef plain = client.entity("cell", "x");
  const EntityRef cached =
      ReadCache({.ttl = 30ms, .shared_timeout = 1h}).wrap(plain, {"get", "hang"});
  EXPECT_EQ(cached.ask<int>("get").value(), 0);
  plain.ask<int>("add", 1).value();
  EXPECT_TRUE(eventually([&] { return cached.ask<int>("get").value() == 1; }));
  EXPECT_EQ(cached.ask<int>("get", Peek{}, 0ms).error().code(), Errc::invalid_argument);
  std::promise<Errc> patient;
  cached.ask<int>("hang", Hang{}, 1h,
                  [&](const Result<int>& got) { patient.set_value(got.error().code()); });
  EXPECT_THAT(cached.ask<int>("hang", Hang{}, 20ms).error().text(),
              testing::HasSubstr("shared ask"));
  client.stop();
  EXPECT_EQ(patient.get_future().get(), Errc::unknown_outcome);
}

TEST(Remedies, ACustomPartitionerChoosesTheShards) {
  const auto by_digit = [](std::string_view id, std::uint32_t) {
    return id.starts_with('{') ? static_cast<std::uint32_t>(id[10] - '0') % 3 : 1U;
  };
  const Nodes nodes(1, {.partitioners = {{"cell", "digit", by_digit}}});
  const auto placed = nodes.key(3).place().value();
  EXPECT_EQ(std::tuple(placed[0].shard, placed[1].shard, placed[2].shard), std::tuple(1, 2, 0));
  EXPECT_THAT(SplitKey::open(nodes.all[0].entity("cell", "hot"), 4).error().text(),
              testing::HasSubstr("only 3 shards"));
  EXPECT_EQ(SplitKey::open(nodes.all[0].entity("nope", "hot"), 2).error().code(),
            Errc::no_such_type);
}

}  // namespace
}  // namespace shardbus::test::remedies_test

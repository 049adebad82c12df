// The forms of EntityRef::enqueue, and stored tells on a test's clock.
#include <gtest/gtest.h>

#include <future>
#include <shardbus/client.hpp>
#include <shardbus/split_key.hpp>
#include <shardbus/testing.hpp>

namespace enqueue_test {

using namespace std::chrono_literals;
using shardbus::Errc;
using shardbus::on;

struct Forward {
  std::string to;
  MSGPACK_DEFINE_ARRAY(to)
};

struct Log {
  std::string handle(const std::string& more) { return state += more; }
  shardbus::Task<> handle(const Forward& forward, shardbus::Context& ctx) {
    const auto stored = co_await ctx.entity("log", forward.to).enqueue_async("append", state);
    stored.value();
  }
  std::string state;
};

// The parameter is the number of handler threads.
struct Enqueue : shardbus::ClusterFixture<testing::TestWithParam<std::uint32_t>> {
  Enqueue() : ClusterFixture({.node = {.workers = GetParam()}}) {}
  void host() {
    cluster.host(shardbus::entity_type<Log>(
        "log", {.shard_count = 4, .persistence = shardbus::Persistence::state},
        on<std::string>("append"), on<Forward>("forward")));
  }
  std::string read(const shardbus::EntityRef& log) {
    cluster.settle();
    return log.ask<std::string>("append", "").value();
  }
  shardbus::EntityRef ann = cluster.entity("log", "ann");
};
INSTANTIATE_TEST_SUITE_P(Threads, Enqueue, testing::Values(0U, 1U));

TEST_P(Enqueue, AllFormsKeepTheirOrder) {
  host();
  auto client = shardbus::Client::connect({.nodes = {cluster.node().listen_address()}}).value();
  std::promise<Errc> first;
  ann.enqueue("append", "a", 30s, [&](const shardbus::Result<void>& stored) {
    first.set_value(stored.error().code());
  });
  ann.with_operation("b").enqueue("append", "b").value();
  EXPECT_EQ(first.get_future().get(), Errc::ok);
  client.entity("log", "ann").with_operation("b").enqueue("append", "b").value();
  client.entity("log", "ann").with_retry().enqueue("append", "c").value();
  EXPECT_EQ(read(ann), "abc");
  ann.ask<void>("forward", Forward{"bob"}).value();
  EXPECT_EQ(read(cluster.entity("log", "bob")), "abc");
  EXPECT_EQ(ann.enqueue("$passivate").error().code(), Errc::invalid_argument);
}

TEST_P(Enqueue, AMessageWaitsForItsHostForTwoWeeks) {
  ann.enqueue("append", "a").value();
  cluster.entity("misspelt", "ann").enqueue("append", "b").value();
  cluster.advance(13 * 24h);
  cluster.crash();
  host();
  EXPECT_EQ(read(ann), "a");
  EXPECT_TRUE(cluster.dead_letters().empty());
  cluster.advance(25h);
  ASSERT_EQ(cluster.dead_letters().size(), 1U);
  EXPECT_EQ(cluster.dead_letters()[0].error, "no_such_type");
}

TEST_P(Enqueue, EveryReplicaOfASplitKeyGetsIt) {
  host();
  const auto key = shardbus::SplitKey::with_shard_count(ann, 3, 4).value();
  key.replicated({"get"}).enqueue("append", "a").value();
  for (const shardbus::EntityRef& copy : key.copies()) EXPECT_EQ(read(copy), "a");
}

}  // namespace enqueue_test

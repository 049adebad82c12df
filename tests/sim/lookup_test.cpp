// An entity with too many operation ids to load has to look each new one up in the store.
#include <gtest/gtest.h>

#include "base/model/features.hpp"
#include "sim/world.hpp"
#include "wire/headers.hpp"

namespace shardbus::sim::lookup_test {
namespace {

using namespace std::chrono_literals;

class Recorder final : public Entity {
 public:
  explicit Recorder(std::vector<std::string>& runs) : runs_(runs) {}
  bool save(std::string& /*state*/) override { return false; }
  void handle(Delivery& delivery) override {
    runs_.emplace_back(delivery.method);
    (void)delivery.port.answer({Errc::ok, {}, pack_nothing()});
  }

 private:
  std::vector<std::string>& runs_;
};

// The parameter is the caller: a client, or one of the two nodes.
class Lookups : public testing::TestWithParam<std::uint64_t> {
 protected:
  static WorldConfig config() {
    WorldConfig config;
    config.machines = 2;
    config.durable = true;
    config.types = {{"cart", 1, {.persistence = Persistence::state, .store = Database::kIdentity}}};
    config.data.traits.features = features_of({}, {});
    return config;
  }

  void SetUp() override {
    TypeOptions options{.shard_count = 1, .persistence = Persistence::state};
    options.lifecycle.idle_timeout = 1h;
    world_.replace_workload(
        {{"cart", options, [this](const Context&) { return std::make_unique<Recorder>(runs_); }}});
    world_.add_client(true);
    for (int i = 0; i < 2; ++i) world_.start(i, i == 0);
    run(3s);
    send(0, store::kLoadedOperationsMax);
    world_.leave(owned_shards(world_.node(0).data()).empty() ? 1 : 0);
    run(5s);
    world_.start(world_.node(0).running() ? 1 : 0, false);
    run(5s);
    send(1000, 1001);  // loads the entity
    runs_.clear();
  }
  void run(Duration time) { ASSERT_TRUE(world_.run_for(time)) << *world_.broken(); }

  // In one pass of the caller. Each number is both the operation id and the method.
  void send(std::size_t first, std::size_t end) {
    std::size_t answered = 0;
    world_.call_from(GetParam(), [&](CancellingCaller& via) {
      for (std::size_t number = first; number < end; ++number) {
        const std::string id = std::to_string(number);
        via.open_ask({"cart", "a", id, pack_nothing(), wire::with_operation({}, id)}, 2s,
                     [&answered](const ReplyView& reply) { answered += reply.ok() ? 1 : 0; });
      }
    });
    run(3s);
    EXPECT_EQ(answered, end - first);
  }
  std::uint64_t lookups() { return world_.ledger().activity().at("operation_lookups"); }

  std::vector<std::string> runs_;
  World world_{config()};
};

TEST_P(Lookups, CallsThatArriveTogetherShareOne) {
  const std::uint64_t before = lookups();
  send(2000, 2020);
  EXPECT_EQ(lookups() - before, 1U);
  EXPECT_EQ(runs_.size(), 20U);
}

TEST_P(Lookups, RepeatsAmongThemDoNotRunAgain) {
  send(store::kLoadedOperationsMax - 10, store::kLoadedOperationsMax + 2);
  send(998, 1003);
  EXPECT_EQ(runs_, (std::vector<std::string>{"256", "257", "998", "999", "1001", "1002"}));
}

INSTANTIATE_TEST_SUITE_P(Callers, Lookups, testing::Range<std::uint64_t>(0, 3));

}  // namespace
}  // namespace shardbus::sim::lookup_test

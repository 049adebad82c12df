// A node is ready only when its releases are stored, so they count in the order of their starts.
#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <shardbus/define.hpp>
#include <shardbus/node.hpp>
#include <shardbus/store.hpp>

#include "durable_fixture.hpp"

namespace release_order_test {

using namespace shardbus;
using namespace std::chrono_literals;
using test::eventually;

struct FirstWallet {
  static constexpr auto kDefinition = define("wallet");
  struct State {
    std::int64_t balance = 0;
    MSGPACK_DEFINE_MAP(balance)
  } state;
};

struct SecondWallet {
  static constexpr auto kDefinition = define("wallet");
  struct State {
    std::int64_t balance = 0;
    std::string owner;
    MSGPACK_DEFINE_MAP(balance, owner)
  } state;
};

struct Balance {};

// It extends the first release, and conflicts with the second.
struct ThirdWallet {
  static constexpr auto kDefinition = define("wallet", method<Balance, std::int64_t>("balance"));
  struct State {
    std::int64_t balance = 7;
    std::string note;
    MSGPACK_DEFINE_MAP(balance, note)
  } state;
  [[nodiscard]] std::int64_t handle(const Balance& /*message*/) const { return state.balance; }
};

struct FirstPurse : FirstWallet {
  static constexpr auto kDefinition = define("purse");
};
struct SecondPurse : SecondWallet {
  static constexpr auto kDefinition = define("purse");
};
struct Till : FirstWallet {
  static constexpr auto kDefinition = define("till");
};

// A memory store whose loads and leases can be made to fail. It names the types from the start.
class Outage final : public Store {
 public:
  void begin() { down_ = true; }
  // From now on, each load returns only its first entity, as the interface allows.
  void shorten_loads() { is_short_ = true; }
  [[nodiscard]] int refused_leases() const { return refused_leases_; }
  [[nodiscard]] int short_loads() const { return short_loads_; }

  void acquire(store::Owner owner, milliseconds duration, std::vector<store::LeaseRequest> requests,
               Done<Timed<store::Lease>> done) override {
    if (down_) return done(Status(Errc::store_unavailable));
    auto counted = [this, then = std::move(done)](Result<Timed<store::Lease>> leases) mutable {
      if (leases && !leases->results.front().granted) ++refused_leases_;
      then(std::move(leases));
    };
    inner_->acquire(std::move(owner), duration, std::move(requests), std::move(counted));
  }
  void load(std::vector<store::EntityKey> keys,
            Done<std::vector<store::StoredEntity>> done) override {
    if (down_) return done(Status(Errc::store_unavailable));
    if (is_short_ && keys.size() > 1) {
      keys.resize(1);
      ++short_loads_;
    }
    inner_->load(std::move(keys), std::move(done));
  }
  void renew(milliseconds duration, std::vector<store::Fence> fences,
             Done<Timed<store::Outcome>> done) override {
    inner_->renew(duration, std::move(fences), std::move(done));
  }
  void commit(std::shared_ptr<const store::Commit> commit,
              Done<std::vector<store::Outcome>> done) override {
    inner_->commit(std::move(commit), std::move(done));
  }
  void find_operations(std::vector<store::OperationKey> keys,
                       Done<std::vector<std::optional<store::Operation>>> done) override {
    inner_->find_operations(std::move(keys), std::move(done));
  }
  void find_due(store::DueQuery query, Done<std::vector<std::string>> done) override {
    inner_->find_due(std::move(query), std::move(done));
  }
  void events(store::EntityKey key, std::uint64_t after_revision, std::uint32_t limit,
              Done<std::vector<store::Event>> done) override {
    inner_->events(std::move(key), after_revision, limit, std::move(done));
  }
  void dead_letters(std::uint64_t after_number, std::uint32_t limit,
                    Done<std::vector<store::DeadLetter>> done) override {
    inner_->dead_letters(after_number, limit, std::move(done));
  }
  void remove_dead_letters(std::uint64_t to_number, Done<std::uint64_t> done) override {
    inner_->remove_dead_letters(to_number, std::move(done));
  }
  void summarize(Done<std::vector<store::TypeSummary>> done) override {
    inner_->summarize(std::move(done));
  }
  [[nodiscard]] store::Description describe() const override {
    store::Description description = inner_->describe();
    description.types = {"purse", "wallet"};
    return description;
  }

 private:
  std::atomic<bool> down_ = false, is_short_ = false;
  std::atomic<int> refused_leases_ = 0, short_loads_ = 0;
  std::shared_ptr<Store> inner_ = open_store({.url = "memory"}, "shardbus").value();
};

class ReleaseOrder : public testing::Test {
 protected:
  Node start(std::vector<std::string> seeds = {}) {
    NodeOptions options{.listen = "tcp://127.0.0.1:0"};
    options.seeds = std::move(seeds);
    options.failure_timeout = options.stable_after = 60s;
    options.log = [this](LogLevel, std::string_view event, std::string_view) {
      if (event == "membership.down_self") was_downed_ = true;
    };
    options.store.custom = store_;
    return Node::start(std::move(options)).value();
  }

  template <class Release>
  Status run_once() {
    Node node = start();
    const Status hosted = node.host<Release>({.shard_count = 1});
    return hosted ? node.wait_ready(60s) : hosted;
  }

  // As another node does while it writes a history.
  void hold_histories(milliseconds duration) {
    std::promise<bool> granted;
    store_->acquire({1, "another", 1}, duration, {{.type = "$releases", .layout = "1"}},
                    [&](const Result<Store::Timed<store::Lease>>& leases) {
                      granted.set_value(leases && leases->results.front().granted);
                    });
    ASSERT_TRUE(granted.get_future().get());
  }

  static void administer(const Node& node, const char* method,
                         const std::map<std::string, std::string>& request) {
    node.entity("$node", "").ask<void>(method, request, 60s).value();
  }

  std::atomic<bool> was_downed_ = false;
  std::shared_ptr<Outage> store_ = std::make_shared<Outage>();
};

TEST_F(ReleaseOrder, ANodeIsNotReadyBeforeItsReleaseIsStored) {
  hold_histories(1h);
  Node node = start();
  node.wait_ready(60s).check();
  node.host<FirstWallet>({.shard_count = 1}).check();
  EXPECT_EQ(node.wait_ready(1s).code(), Errc::timeout);
  hold_histories(1ms);
  node.wait_ready(60s).check();
  node.stop();
  run_once<SecondWallet>().check();
  EXPECT_EQ(run_once<FirstWallet>().text(), "");
}

TEST_F(ReleaseOrder, AConflictWithAReleaseStoredSinceTheStartEndsTheWait) {
  Node node = start();
  run_once<SecondWallet>().check();
  node.host<FirstWallet>({.shard_count = 1}).check();
  const Status ready = node.wait_ready(60s);
  EXPECT_EQ(ready.code(), Errc::config_mismatch);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "removes the state field `owner`", ready.text());
}

TEST_F(ReleaseOrder, AnOutageEndsTheWaitForEachType) {
  run_once<FirstPurse>().check();
  run_once<FirstWallet>().check();
  Node node = start();
  node.host<Till>({.shard_count = 1}).check();
  node.wait_ready(60s).check();  // it has read the histories of the other two as well
  store_->begin();
  node.host<SecondPurse>({.shard_count = 1}).check();
  EXPECT_EQ(node.wait_ready(60s).text(), "");
  node.host<SecondWallet>({.shard_count = 1}).check();
  EXPECT_EQ(node.wait_ready(60s).text(), "");
}

TEST_F(ReleaseOrder, ShortLoadsReachEachTypeAfterARefusedWrite) {
  run_once<FirstPurse>().check();
  run_once<FirstWallet>().check();
  Node node = start();
  node.host<Till>({.shard_count = 1}).check();
  node.wait_ready(60s).check();
  hold_histories(1h);
  node.host<SecondPurse>({.shard_count = 1}).check();
  node.host<SecondWallet>({.shard_count = 1}).check();
  const int refused = store_->refused_leases();
  ASSERT_TRUE(eventually([&] { return store_->refused_leases() > refused + 1; }));
  store_->shorten_loads();
  ASSERT_TRUE(eventually([&] { return store_->short_loads() > 0; }));
  hold_histories(1ms);
  EXPECT_EQ(node.wait_ready(60s).text(), "");
}

TEST_F(ReleaseOrder, ARejoinKeepsATypeThatConflictsWithAReleaseRetiredSinceTheStart) {
  run_once<FirstWallet>().check();
  run_once<SecondWallet>().check();
  const Node first = start();
  Node node = start({first.listen_address()});
  node.wait_ready(60s, 2).check();
  administer(node, "retire_release", {{"type", "wallet"}, {"release", "2"}});
  node.host<ThirdWallet>({.shard_count = 1}).check();
  node.wait_ready(60s, 2).check();
  administer(first, "down", {{"node", node.name()}});
  ASSERT_TRUE(eventually([this] { return was_downed_.load(); }));
  const auto wallet = first.entity<ThirdWallet>("a");
  EXPECT_TRUE(eventually([&wallet] { return wallet.ask(Balance{}).value_or(-1) == 7; }));
}

}  // namespace release_order_test

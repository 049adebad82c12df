// A node is ready only when its releases are stored, so they count in the order of their starts.
#include <gtest/gtest.h>

#include <future>
#include <shardbus/define.hpp>
#include <shardbus/node.hpp>
#include <shardbus/store.hpp>

namespace release_order_test {

using namespace shardbus;
using namespace std::chrono_literals;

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

class ReleaseOrder : public testing::Test {
 protected:
  Node start() {
    NodeOptions options{.listen = "tcp://127.0.0.1:0"};
    options.failure_timeout = options.stable_after = 60s;
    options.log = [](LogLevel, std::string_view, std::string_view) {};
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

 private:
  std::shared_ptr<Store> store_ = open_store({.url = "memory"}, "shardbus").value();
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

}  // namespace release_order_test

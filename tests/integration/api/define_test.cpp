// Types that are declared with `define`, their typed calls, and their releases.
#include <gtest/gtest.h>

#include <filesystem>
#include <future>
#include <shardbus/define.hpp>
#include <shardbus/store.hpp>
#include <shardbus/testing.hpp>

namespace define_test {

using namespace shardbus;
using namespace std::chrono_literals;

struct Deposit {
  std::int64_t amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};
struct Balance {};
struct Limit {};
struct Fetch {
  std::string from;
  MSGPACK_DEFINE_MAP(from)
};

struct Wallet {
  static constexpr auto kDefinition =
      define("wallet", method<Deposit, std::int64_t>("deposit"),
             method<Balance, std::int64_t>("balance").read_only(),
             method<Limit, std::optional<std::int64_t>>("limit").read_only(),
             method<Fetch, std::int64_t>("fetch"), method<std::int64_t>("set").batch());
};

struct Funds {
  std::int64_t balance = 0;
  MSGPACK_DEFINE_MAP(balance)
};

struct WalletEntity : Wallet {
  explicit WalletEntity(std::int64_t gift = 0) : state{gift} {}

  std::int64_t handle(const Deposit& deposit) { return state.balance += deposit.amount; }
  [[nodiscard]] std::int64_t handle(const Balance& /*message*/) const { return state.balance; }
  static void handle(const Limit& /*message*/, const ReplyPort<std::optional<std::int64_t>>& port) {
    port.answer({}).check();
  }
  static Task<Result<std::int64_t>> handle(const Fetch& fetch, Context& context) {
    co_return co_await context.entity<Wallet>(fetch.from).ask_async(Balance{});
  }
  void handle(std::span<const std::int64_t> balances) { state.balance = balances.back(); }

  Funds state;
};

struct Defined : ClusterFixture<testing::Test> {
  Defined() { cluster.host<WalletEntity>({.shard_count = 2}); }

  TypedRef<Wallet> ann = cluster.entity<Wallet>("ann");
};

TEST_F(Defined, EveryFormOfCallKnowsItsMethodAndReply) {
  static_assert(std::is_same_v<decltype(ann.ask(Balance{})), Result<std::int64_t>>);
  static_assert(std::is_same_v<ReplyTo<Wallet, std::int64_t>, void>);
  auto balances = ann.watch(Balance{});
  EXPECT_EQ(balances.next().value(), 0);
  ann.tell(std::int64_t{10}).check();
  EXPECT_EQ(balances.next().value(), 10);
  ann.tell_wait(Deposit{1}).check();
  ann.enqueue(Deposit{2}).value();
  cluster.settle();
  for (int i = 0; i < 2; ++i) EXPECT_EQ(ann.with_operation("once").ask(Deposit{4}).value(), 17);
  std::promise<std::int64_t> answered;
  ann.with_retry().ask(Balance{}, 60s,
                       [&](Result<std::int64_t> balance) { answered.set_value(*balance); });
  EXPECT_EQ(answered.get_future().get(), 17);
  const Client client = Client::connect({.nodes = {cluster.node().listen_address()}}).value();
  EXPECT_EQ(client.entity<Wallet>("bob").ask(Fetch{"ann"}).value(), 17);
}

TEST_F(Defined, ItIsDurableAndLeavesMemoryAfterFiveIdleMinutes) {
  ann.ask(Deposit{5}).value();
  cluster.crash();
  EXPECT_EQ(ann.ask(Balance{}).value(), 5);
  cluster.advance(299s);
  EXPECT_FALSE(ann.untyped().activate().value());
  cluster.advance(301s);
  EXPECT_TRUE(ann.untyped().activate().value());
}

TEST_F(Defined, AWrongMessageIsRefusedByName) {
  const auto error = [this](const char* name, const auto& message) {
    return ann.untyped().ask<void>(name, message).error().message();
  };
  using Texts = std::map<std::string, std::string>;
  EXPECT_EQ(error("deposit", Texts{{"amount", "five"}}),
            "decode_failed: at amount: the string does not fit " +
                std::string(detail::cpp_name<std::int64_t>()));
  EXPECT_EQ(error("deposit", Texts{{"amont", "5"}}),
            "decode_failed: unknown key \"amont\"; expected: amount");
  EXPECT_EQ(error("balance", Texts{{"of", "bob"}}),
            "decode_failed: unknown key \"of\"; expected: no keys");
  EXPECT_EQ(ann.untyped().ask<std::int64_t>("deposit").value(), 0);
}

struct Basket {
  std::map<std::string, std::vector<std::optional<Deposit>>> lists;
  std::variant<bool, Deposit> choice;
  std::pair<int, int> pair;
  MSGPACK_DEFINE_MAP(lists, choice, pair)
};

TEST(DefinedMessage, WhatDecodingWouldIgnoreIsRefusedAtAnyDepth) {
  const auto error = [](const char* key, const auto& value) {
    const std::string payload(pack(std::map{std::pair(std::string(key), value)}));
    std::optional<msgpack::zone> zone;
    const auto basket = detail::BindingWithReply<Basket, void, false>::decode(zone, payload);
    return basket ? "" : basket.error().text();
  };
  using Texts = std::map<std::string, std::string>;
  const Texts misspelt{{"$type", "Deposit"}, {"amont", "5"}};
  const std::string unknown = ": unknown key \"amont\"; expected: amount";
  EXPECT_EQ(error("lists", std::map{std::pair(std::string("a"), std::vector{misspelt})}),
            "at lists[a][0]" + unknown);
  EXPECT_EQ(error("choice", misspelt), "at choice" + unknown);
  EXPECT_EQ(error("choice", Texts{{"$type", "Deposit"}}), "");
  EXPECT_EQ(error("pair", std::vector{1, 2}), "");
  EXPECT_NE(error("pair", std::vector{1, 2, 3}), "");
}

// A caller whose definition is behind that of the host.
struct Outdated {
  static constexpr auto kDefinition =
      define("wallet", method<Limit, std::int64_t>("limit").read_only());
};

TEST_F(Defined, AnEmptyOptionalNeverArrivesAsZero) {
  ann.ask(Deposit{5}).value();
  EXPECT_EQ(ann.untyped().ask<void>("set", std::optional<std::int64_t>()).error().code(),
            Errc::decode_failed);
  EXPECT_EQ(ann.untyped().ask<void>("set").error().code(), Errc::decode_failed);
  EXPECT_EQ(ann.ask(Balance{}).value(), 5);
  EXPECT_EQ(ann.ask(Limit{}).value(), std::nullopt);
  const auto outdated = cluster.entity<Outdated>("ann");
  EXPECT_EQ(outdated.ask(Limit{}).error().code(), Errc::decode_failed);
  EXPECT_EQ(outdated.watch(Limit{}).next().error().code(), Errc::decode_failed);
  std::promise<Errc> answered;
  outdated.ask(Limit{}, 60s, [&](const Result<std::int64_t>& limit) {
    answered.set_value(limit.error().code());
  });
  EXPECT_EQ(answered.get_future().get(), Errc::decode_failed);
}

TEST(DefinedType, TheOptionsOverrideThePresets) {
  const TypeOptions usual = defined_type<WalletEntity>().options;
  EXPECT_EQ(usual.persistence, Persistence::state);
  EXPECT_TRUE(usual.strict_state);
  const auto idle_timeout = [](const TypeOptions& options) {
    return defined_type<WalletEntity>(options).options.lifecycle.idle_timeout;
  };
  EXPECT_EQ(idle_timeout({.lifecycle = {.idle_timeout = 1s}}), 1s);
  EXPECT_EQ(idle_timeout({.remember = true}), 0s);
  TestCluster cluster;
  cluster.host<WalletEntity>(construct_with(7));
  EXPECT_EQ(cluster.entity<Wallet>("ann").ask(Balance{}).value(), 7);
}

struct Cache {
  static constexpr auto kDefinition = define("cache").in_memory();
};
struct Ticker {
  static constexpr auto kDefinition = define("ticker").never_idle();
  using StoredEvent = int;
  void apply(int /*tick*/) {}
};

TEST(DefinedType, TheDefinitionAndTheClassChooseThePresets) {
  const TypeOptions cache = defined_type<Cache>().options;
  EXPECT_EQ(cache.persistence, Persistence::none);
  EXPECT_EQ(cache.lifecycle.idle_timeout, 0s);
  EXPECT_EQ(defined_type<Cache>({.persistence = Persistence::state}).refusal.code(),
            Errc::invalid_argument);
  const TypeOptions ticker = defined_type<Ticker>().options;
  EXPECT_EQ(ticker.persistence, Persistence::events);
  EXPECT_EQ(ticker.lifecycle.idle_timeout, 0s);
}

TEST(TestClusterClock, StartsAtTheGivenTime) {
  const auto start = std::chrono::sys_days(2031y / 3 / 1) + 1ms;
  TestCluster cluster;
  EXPECT_THROW(cluster.start_at(std::chrono::sys_days(1969y / 1 / 1)), ResultError);
  cluster.start_at(start);
  cluster.host<WalletEntity>();
  EXPECT_EQ(cluster.now(), start);
  EXPECT_THROW(cluster.start_at(start), ResultError);
}

// --- releases ---

struct Rename {
  std::string owner;
  MSGPACK_DEFINE_MAP(owner)
};
struct Owner {};

// The next release adds a state field and two methods.
struct OwnedWallet {
  static constexpr auto kDefinition =
      define("wallet", method<Deposit, std::int64_t>("deposit"), method<Rename>("rename"),
             method<Owner, std::string>("owner").read_only());

  std::int64_t handle(const Deposit& deposit) { return state.balance += deposit.amount; }
  void handle(const Rename& rename) { state.owner = rename.owner; }
  [[nodiscard]] std::string handle(const Owner& /*message*/) const { return state.owner; }

  struct State {
    std::int64_t balance = 0;
    std::string owner;
    MSGPACK_DEFINE_MAP(balance, owner)
  } state;
};

struct RenamedField {
  static constexpr auto kDefinition = define("wallet");
  Deposit state;
};

TEST_F(Defined, ADeployKeepsTheDataAndARollbackKeepsWhatItCannotSee) {
  const auto owned = cluster.entity<OwnedWallet>("ann");
  const std::string address = cluster.node().listen_address();
  ann.ask(Deposit{5}).value();
  cluster.advance(1h);
  const auto time = cluster.now();
  cluster.deploy({defined_type<OwnedWallet>({.shard_count = 2})}).check();
  owned.ask(Rename{"Ann"}).value();
  cluster.deploy({defined_type<WalletEntity>({.shard_count = 2})}).check();
  EXPECT_EQ(ann.ask(Deposit{1}).value(), 6);
  cluster.deploy({defined_type<OwnedWallet>({.shard_count = 2})}).check();
  EXPECT_EQ(owned.ask(Owner{}).value(), "Ann");
  EXPECT_EQ(owned.ask(Deposit{1}).value(), 7);
  EXPECT_EQ(cluster.now(), time);
  EXPECT_EQ(cluster.node().listen_address(), address);
}

TEST(Deploy, KeepsOtherTypesAndTakesOverPinnedLeases) {
  TestCluster cluster;
  cluster.host<WalletEntity>({.shard_count = 2, .durability = {.reads = Reads::leased}});
  cluster.entity<Wallet>("ann").ask(Deposit{5}).value();
  cluster.deploy({}).check();
  EXPECT_EQ(cluster.entity<Wallet>("ann").ask(Deposit{1}).value(), 6);
}

TEST_F(Defined, ADeployReturnsItsRefusalAndChangesNothing) {
  ann.ask(Deposit{5}).value();
  cluster.deploy({}).check();
  const Status refusal = cluster.deploy({defined_type<RenamedField>({.shard_count = 2})});
  EXPECT_EQ(refusal.code(), Errc::config_mismatch);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "`balance`", refusal.text());
  EXPECT_EQ(ann.ask(Balance{}).value(), 5);
}

NodeOptions quiet_node(std::string name) {
  NodeOptions options{.name = std::move(name), .listen = "tcp://127.0.0.1:0"};
  options.failure_timeout = options.stable_after = 60s;
  options.log = [](LogLevel, std::string_view, std::string_view) {};
  return options;
}

struct IndexedWallet : WalletEntity {
  static constexpr auto kDefinition = Wallet::kDefinition.index("balance").never_idle();
  [[nodiscard]] auto view() const { return state; }
};

TEST(Releases, AnIndexReachesTheNode) {
  NodeOptions options = quiet_node("a");
  options.store.url = "memory";
  Node node = Node::start(options).value();
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "needs a view", node.host<IndexedWallet>().text());
  node.host<IndexedWallet>({.view = true}).check();
  const std::string query = detail::query_payload("wallet", {}, true);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "(balance)",
                      node.messenger()->ask_and_wait({"$node", "", "query", query}, 60s).value());
}

TEST(Releases, HostRefusesARenamedFieldUnlessTheVersionRises) {
  std::string folder = std::filesystem::temp_directory_path() / "shardbus-releases-XXXXXX";
  ASSERT_NE(mkdtemp(folder.data()), nullptr);
  NodeOptions options = quiet_node("a");
  options.store.url = "sqlite:" + folder + "/wallets.db";
  {
    Node node = Node::start(options).value();
    node.host<WalletEntity>({.shard_count = 2}).check();
    node.entity<Wallet>("ann").ask(Deposit{5}, 60s).value();
  }
  Node node = Node::start(options).value();
  const Status refusal = node.host<RenamedField>({.shard_count = 2});
  EXPECT_EQ(refusal.code(), Errc::config_mismatch);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "`balance`", refusal.text());
  TypeOptions raised{.shard_count = 2, .durability = {.version = 2}};
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "without an upgrade",
                      node.host<RenamedField>(raised).text());
  raised.upgrade = [](StoredKind, std::uint32_t, std::string_view) { return std::string("\x80"); };
  EXPECT_TRUE(node.host<RenamedField>(raised));
  node.stop();
  std::filesystem::remove_all(folder);
}

struct Withdraw : Deposit {};

// This release adds only a method.
struct NextWallet {
  static constexpr auto kDefinition =
      define("wallet", method<Deposit, std::int64_t>("deposit"), method<Withdraw>("withdraw"));

  std::int64_t handle(const Deposit& deposit) { return state.balance += deposit.amount; }
  void handle(const Withdraw& withdraw) { state.balance -= withdraw.amount; }

  Funds state;
};

// The parameter is whether the type is durable.
class MixedReleases : public testing::TestWithParam<bool> {
 protected:
  Node start(const char* name, EntityType type) {
    NodeOptions options = quiet_node(name);
    options.store.custom = store_;
    options.store.lease_time = 60s;
    if (!seed_.empty()) options.seeds = {seed_};
    Node node = Node::start(options).value();
    if (seed_.empty()) seed_ = node.listen_address();
    type.options.shard_count = 12;
    if (!GetParam()) type.options.persistence = Persistence::none;
    node.host(std::move(type)).check();
    node.wait_ready(60s, ++members_).check();
    return node;
  }

 private:
  std::shared_ptr<Store> store_ = open_store({.url = "memory"}, "shardbus").value();
  std::string seed_;
  std::uint32_t members_ = 0;
};

TEST_P(MixedReleases, TellsOfANewMethodReachACapableNodeAfterAnotherHasLeft) {
  constexpr int kEntities = 32;
  const Node old = start("old", defined_type<WalletEntity>());
  const Node stays = start("stays", defined_type<NextWallet>());
  Node leaves = start("leaves", defined_type<NextWallet>());
  const auto wallet = [&old](int number) { return old.entity<NextWallet>(std::to_string(number)); };
  for (int i = 0; i < kEntities; ++i) {
    wallet(i).ask(Deposit{i + 3}, 60s).value();
    wallet(i).ask(Withdraw{{1}}, 60s).value();
  }
  leaves.leave(60s).check();
  for (int i = 0; i < kEntities; ++i) wallet(i).tell(Withdraw{{2}}).check();
  for (int i = 0; i < kEntities; ++i) EXPECT_EQ(wallet(i).ask(Deposit{}, 60s).value(), i);
}

INSTANTIATE_TEST_SUITE_P(Releases, MixedReleases, testing::Bool(),
                         [](const auto& run) { return run.param ? "Durable" : "InMemory"; });

}  // namespace define_test

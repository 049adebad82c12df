#include <set>

#include "durable_fixture.hpp"

namespace shardbus::test {

namespace {

struct PaymentLog {
  std::mutex mutex;
  std::vector<int> runs;
  std::set<std::string> ids;
} payments;

// Fails as often as the amount says, and rejects a negative one.
struct Payee {
  static Status handle(const int& amount, Context& context) {
    const std::lock_guard lock(payments.mutex);
    payments.runs.push_back(amount);
    payments.ids.emplace(context.message_id());
    if (amount < 0) throw Rejected("declined");
    if (std::ranges::count(payments.runs, amount) <= amount) throw std::runtime_error("down");
    return {};
  }
  [[nodiscard]] int save() const { return unused; }
  void load(int saved) { unused = saved; }
  int unused = 0;
};

struct Payer {
  static void handle(const std::vector<int>& amounts, Context& context) {
    for (const int amount : amounts) context.entity("payee", "p").tell("pay", amount).check();
  }
  void handle(const UndeliveredMessage& lost) {
    reports += lost.method + " " + std::to_string(unpack<int>(lost.payload.value_or("")).value()) +
               " " + lost.error + ";";
  }
  [[nodiscard]] std::string handle(const Get& /*message*/) const { return reports; }
  [[nodiscard]] std::string save() const { return reports; }
  void load(std::string saved) { reports = std::move(saved); }
  std::string reports;
};

class Redelivered : public Durable {
 protected:
  void SetUp() override {
    payments.runs.clear();
    payments.ids.clear();
    options_.persistence = Persistence::state;
    restart();
  }
  void host(std::vector<Redelivery> policies) {
    TypeOptions payee{.shard_count = 1, .persistence = std::get<0>(GetParam())};
    payee.lifecycle.redelivery = std::move(policies);
    node_->host<Payee>("payee", payee, on<int>("pay")).check();
    TypeOptions payer{.shard_count = 1, .persistence = Persistence::state};
    payer.lifecycle.on_dead_letter = "lost";
    node_
        ->host<Payer>("payer", payer, on<std::vector<int>>("send"), on<UndeliveredMessage>("lost"),
                      on<Get>("get"))
        .check();
  }
  void send(const std::vector<int>& amounts) {
    node_->entity("payer", "a").tell("send", amounts).check();
  }
  bool reports(const std::string& wanted) {
    return eventually(
        [&] { return node_->entity("payer", "a").ask<std::string>("get").value() == wanted; });
  }
};

TEST_P(Redelivered, RunInOrderUnderOneIdUntilTheirAttemptsEnd) {
  host({{.max_attempts = 1}, {.max_attempts = 3, .backoff = 1ms, .method = "pay"}});
  send({2, 0, 9, -1});
  ASSERT_TRUE(reports("pay 9 handler_failed;pay -1 rejected;"));
  EXPECT_EQ(payments.runs, (std::vector{2, 2, 2, 0, 9, 9, 9, -1}));
  EXPECT_EQ(payments.ids.size(), 4U);
}

TEST_P(Redelivered, RunOnceWithoutAPolicy) {
  host({});
  send({2});
  ASSERT_TRUE(reports("pay 2 handler_failed;"));
  EXPECT_EQ(payments.runs, std::vector{2});
}

TEST_P(Redelivered, NeedNoLookupOfTheirId) {
  host({{.max_attempts = 5, .backoff = 1ms}});
  node_->entity("payee", "p").ask<void>("pay", 0).value();
  send({9});
  ASSERT_TRUE(reports("pay 9 handler_failed;"));
  EXPECT_EQ(control_.lookups, 0);
}

TEST_P(Redelivered, NeedOneLookupIfTheReceiverHasTooManyIdsToLoad) {
  host({});
  const EntityRef payee = node_->entity("payee", "p");
  for (std::size_t i = 0; i < store::kLoadedOperationsMax; ++i)
    payee.with_operation(std::to_string(i)).ask<void>("pay", 0).value();
  restart();
  host({{.max_attempts = 5, .backoff = 1ms}});
  send({9});
  ASSERT_TRUE(reports("pay 9 handler_failed;"));
  EXPECT_LE(control_.lookups, 1);
}

TEST_P(Redelivered, KeepTheirCountInTheStore) {
  host({{.backoff = 1h}});
  send({9});
  EXPECT_TRUE(eventually([&] {
    std::vector<store::OutboxMessage> outbox;
    store_->load({{"payer", "a"}}, [&](auto result) { outbox = result.value().at(0).outbox; });
    return outbox.size() == 1 && outbox[0].headers.find("$tries\x93\x01") != std::string::npos;
  }));
}

TEST_P(Redelivered, NeedValidOptions) {
  const auto error = [&](const TypeOptions& options) {
    return node_->host<Plain>("other", options, on<int>("add")).code();
  };
  EXPECT_EQ(error({.lifecycle = {.redelivery = {{.max_attempts = 0}}}}), Errc::invalid_argument);
  EXPECT_EQ(error({.lifecycle = {.on_dead_letter = "add"}}), Errc::invalid_argument);
  EXPECT_EQ(error({.roles = {"gpu", "a,b"}}), Errc::invalid_argument);
}

INSTANTIATE_TEST_SUITE_P(StoredMessages, Redelivered,
                         testing::Combine(testing::Values(Persistence::none, Persistence::state),
                                          testing::Values(0U, 2U)));

}  // namespace

}  // namespace shardbus::test

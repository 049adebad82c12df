// What a C++ entity has stored comes back after a crash, or is refused.
#include "durable_fixture.hpp"

namespace shardbus::test::stored_values {

struct Deposited {
  int amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};
struct Withdrawn {
  int amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};
struct Charged {
  int amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};
struct Closed {};

struct Account {
  using StoredEvent = Deposited;
  void apply(const Deposited& event) { balance += event.amount; }
  void apply(const Withdrawn& event) { balance -= event.amount; }
  void apply(Closed /*event*/) { balance = 0; }
  [[nodiscard]] int save() const { return balance; }
  void load(int saved) { balance = saved; }
  void on_activate() { ++additions; }
  void on_deactivate(StopReason /*reason*/) { additions += 10; }

  template <class Event>
  int handle(const Event& event, Context& context) {
    context.emit(event);
    return balance;
  }
  // As release 0.2.0 stored it.
  void handle(const int& amount, Context& context) {
    context.emit_bytes(std::string(pack(Deposited{amount})));
  }
  int balance = 0;
};

EntityRef account(Node& node, const TypeOptions& options) {
  node.host<Account>("account", options, on<Deposited>("deposit"), on<Withdrawn>("withdraw"),
                     on<Charged>("charge"), on<Closed>("close"), on<int>("unnamed"))
      .check();
  return node.entity("account", "a");
}

TEST_P(Durable, EachKindOfEventReachesItsOwnApply) {
  EntityRef ann = account(*node_, options_);
  ann.ask<void>("unnamed", 40).value();
  ann.ask<int>("deposit", Deposited{60}).value();
  EXPECT_EQ(ann.ask<int>("withdraw", Withdrawn{30}).value(), 70);
  EXPECT_FALSE(ann.ask<int>("charge", Charged{1}));
  restart();
  ann = account(*node_, options_);
  EXPECT_EQ(ann.ask<int>("deposit", Deposited{1}).value(), 71);
  EXPECT_EQ(ann.ask<int>("close").value(), 0);
}

TEST_P(Durable, AHookMayLeaveOutParameters) {
  const EntityRef ann = account(*node_, options_);
  ann.activate().value();
  ann.passivate().value();
  EXPECT_EQ(additions, 11);
}

TEST_P(Durable, AnUpgradeIsNotSubjectToTheLimitsOfMessages) {
  script = [](Sum& self, Context& context) -> Task<Result<int>> {
    self.ballast.resize(self.ballast.size() + 65537);
    for (int i = 0; i < 4; ++i) context.emit(1);
    co_return static_cast<int>(self.ballast.size());
  };
  sum().ask<int>("run", Get{}, 60s).value();
  options_.durability.version = 2;
  options_.upgrade = [](StoredKind /*kind*/, std::uint32_t /*version*/, std::string_view bytes) {
    return std::string(pack(unpack<Sum::Saved>(bytes).value()));
  };
  restart();
  EXPECT_EQ(sum().ask<int>("run", Get{}, 60s).value(), 2 * 65537);
}

}  // namespace shardbus::test::stored_values

// Event-sourced accounts, with a transfer through the outbox and a reminder.
//
//   bank sqlite:bank.db
//
// Each run pays Ann 100 and sends Bob 30 of it: 20 at once, and 10 by a reminder. The next run
// continues from the stored balances.
#include <shardbus/define.hpp>
#include <thread>

using namespace std::chrono_literals;
using shardbus::Context;
using shardbus::method;

struct Deposit {
  std::uint32_t amount = 0;
  MSGPACK_DEFINE_MAP(amount);
};
struct Transfer {
  std::string to;
  std::uint32_t amount = 0;
  MSGPACK_DEFINE_MAP(to, amount);
};
struct Schedule {
  Transfer transfer;
  std::uint32_t delay_ms = 0;
  MSGPACK_DEFINE_MAP(transfer, delay_ms);
};
struct Balance {};

struct Booked {
  std::int64_t change = 0;
  MSGPACK_DEFINE_MAP(change);
};

struct Account {
  static constexpr auto kDefinition = shardbus::define(
      "account", method<Deposit>("deposit"), method<Transfer>("transfer"),
      method<Schedule>("schedule"), method<Balance, std::int64_t>("balance").read_only());

  using StoredEvent = Booked;
  void apply(const Booked& event) { state += event.change; }

  void handle(const Deposit& deposit, Context& context) { context.emit(Booked{deposit.amount}); }

  // The event and the tell are committed together, and the receiver applies the tell once.
  shardbus::Result<void> handle(const Transfer& transfer, Context& context) {
    if (transfer.amount > state)
      return shardbus::Status(shardbus::Errc::invalid_argument, "the balance is too low");
    context.emit(Booked{-std::int64_t{transfer.amount}});
    context.entity<Account>(transfer.to).tell(Deposit{transfer.amount}).check();
    return {};
  }

  // A reminder replaces one of the same name, so there is one scheduled transfer per receiver.
  void handle(const Schedule& schedule, Context& context) {
    context.set_reminder(schedule.transfer.to, std::chrono::milliseconds(schedule.delay_ms),
                         "transfer", schedule.transfer);
  }

  std::int64_t handle(const Balance&) const { return state; }

  // The balance. It is also the snapshot, so that a recovery does not replay every event.
  std::int64_t state = 0;
};

int main(int count, char** words) try {
  if (count != 2) throw std::invalid_argument("usage: bank sqlite:PATH | postgresql://...");
  shardbus::NodeOptions options{.listen = "tcp://127.0.0.1:0"};
  options.store.url = words[1];
  auto node = shardbus::Node::start(options).value();
  node.host<Account>().check();
  const auto balance = [&](const char* name) {
    return node.entity<Account>(name).ask(Balance{}).value();
  };

  const std::int64_t before = balance("bob");
  const auto ann = node.entity<Account>("ann");
  // Once these return, the orders are carried out in this sequence, even after a crash.
  ann.enqueue(Deposit{100}).value();
  ann.enqueue(Transfer{"bob", 20}).value();
  ann.enqueue(Schedule{{"bob", 10}, 100}).value();
  while (balance("bob") < before + 30) std::this_thread::sleep_for(10ms);
  std::cout << "ann " << balance("ann") << ", bob " << balance("bob") << '\n';
  node.leave(5s).check();
} catch (const std::exception& error) {
  std::cerr << "bank: " << error.what() << '\n';
  return 1;
}

// A shop whose cart, inventory and payment entities await each other. shop.py is the same in
// Python.
//
// Every step of a checkout has an operation id derived from the order number, so a repeated
// checkout neither reserves nor charges twice.
#include <map>
#include <shardbus/shardbus.hpp>

using namespace std::chrono_literals;
using shardbus::Context;
using shardbus::on;
using shardbus::Task;

struct Add {
  int amount = 0;
  MSGPACK_DEFINE_MAP(amount);
};
struct Take {
  int amount = 0;
  MSGPACK_DEFINE_MAP(amount);
};
struct Get {};
struct AddItem {
  std::string product;
  int amount = 0;
  MSGPACK_DEFINE_MAP(product, amount);
};
struct Checkout {
  std::string order;
  MSGPACK_DEFINE_MAP(order);
};
struct Receipt {
  std::string status;
  int total = 0;
  MSGPACK_DEFINE_MAP(status, total);
};

// A quantity that cannot become negative, and survives handoffs.
struct Account {
  void handle(const Add& add) { amount += add.amount; }
  int handle(const Get&) const { return amount; }
  int save() const { return amount; }
  void load(int saved) { amount = saved; }

  bool take(int wanted) {
    if (wanted > amount) return false;
    amount -= wanted;
    return true;
  }
  int amount = 0;
};

// The stock of one product.
struct Inventory : Account {
  using Account::handle;
  Task<std::vector<bool>> handle(std::span<const Take> batch, Context& context) {
    co_await context.sleep(1ms);  // stands for one database write, however many carts wait
    std::vector<bool> reserved;
    for (const Take& one : batch) reserved.push_back(take(one.amount));
    co_return reserved;
  }
};

// The balance of one customer.
struct Payment : Account {
  using Account::handle;
  Task<bool> handle(const Take& charge, Context& context) {
    co_await context.sleep(5ms);  // stands for a call to a payment provider
    co_return take(charge.amount);
  }
};

// The cart of one customer.
struct Cart {
  using Items = std::map<std::string, int>;
  static constexpr int kPrice = 4;

  shardbus::Result<void> handle(const AddItem& item) {
    if (item.amount < 1)
      return shardbus::Status(shardbus::Errc::invalid_argument, "order 1 or more");
    items[item.product] += item.amount;
    return {};
  }

  Task<Receipt> handle(const Checkout& checkout, Context& context) {
    Items reserved;
    Receipt receipt{"paid"};
    for (const auto& [product, amount] : items) {
      const auto stock = context.entity("inventory", product).with_operation(checkout.order);
      const auto in_stock = co_await stock.ask_async<bool>("reserve", Take{amount});
      if (!in_stock.value()) co_return cancel(context, reserved, "out of " + product);
      reserved[product] = amount;
      receipt.total += amount * kPrice;
    }
    const auto wallet =
        context.entity("payment", std::string(context.id())).with_operation(checkout.order);
    const auto paid = co_await wallet.ask_async<bool>("charge", Take{receipt.total});
    if (!paid.value()) co_return cancel(context, reserved, "payment declined");
    items.clear();
    co_return receipt;
  }

  static Receipt cancel(const Context& context, const Items& reserved, std::string why) {
    for (const auto& [product, amount] : reserved) {
      context.entity("inventory", product).tell("add", Add{amount}).check();
    }
    return {std::move(why)};
  }

  Items save() const { return items; }
  void load(Items saved) { items = std::move(saved); }
  Items items;
};

int main() {
  auto node = shardbus::Node::start({.listen = "tcp://127.0.0.1:0"}).value();
  node.host<Inventory>("inventory", on<Add>("add"), on<Get>("get"),
                       shardbus::on_batch<Take>("reserve"))
      .check();
  node.host<Payment>("payment", on<Add>("add"), on<Get>("get"), on<Take>("charge")).check();
  node.host<Cart>("cart", {.lifecycle = {.idle_timeout = 30min}}, on<AddItem>("add").strict(),
                  on<Checkout>("checkout"))
      .check();

  const auto tea = node.entity("inventory", "tea");
  tea.ask<void>("add", Add{5}).value();
  for (const auto& [customer, balance, amount] :
       {std::tuple("ann", 20, 2), {"bob", 3, 1}, {"eve", 50, 4}}) {
    const auto wallet = node.entity("payment", customer);
    const auto cart = node.entity("cart", customer);
    wallet.ask<void>("add", Add{balance}).value();
    cart.ask<void>("add", AddItem{"tea", amount}).value();
    const Checkout checkout{std::string("order-") + customer};
    Receipt receipt;
    for (int click = 0; click < 2; ++click) {  // the second ask gets the first receipt
      receipt = cart.with_operation(checkout.order).ask<Receipt>("checkout", checkout).value();
    }
    std::cout << customer << ": " << receipt.status << ", total " << receipt.total << ", balance "
              << wallet.ask<int>("get").value() << ", tea left " << tea.ask<int>("get").value()
              << '\n';
  }
}

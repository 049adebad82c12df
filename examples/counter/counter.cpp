#include <shardbus/define.hpp>

using shardbus::method;

struct Add {
  std::uint64_t amount = 0;
  MSGPACK_DEFINE_MAP(amount);
};
struct Get {};

struct Counter {
  static constexpr auto kDefinition =
      shardbus::define("counter", method<Add>("add"), method<Get, std::uint64_t>("get").read_only())
          .in_memory();

  std::uint64_t state = 0;
  void handle(const Add& add) { state += add.amount; }
  std::uint64_t handle(const Get&) const { return state; }  // the return value answers the ask
};

int main() {
  auto node =
      shardbus::Node::start({.cluster = "orders", .listen = "tcp://127.0.0.1:7400"}).value();
  node.host<Counter>().check();
  auto cart = node.entity<Counter>("cart-42");
  cart.tell(Add{3});
  std::cout << cart.ask(Get{}).value() << '\n';
}

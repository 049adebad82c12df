#include <shardbus/define.hpp>

struct Add {
  std::int64_t amount = 0;
  MSGPACK_DEFINE_MAP(amount)
};

struct Wallet {
  static constexpr auto kDefinition =
      shardbus::define("wallet", shardbus::method<Add, std::int64_t>("add"));
  std::int64_t state = 0;
  std::int64_t handle(const Add& add) { return state += add.amount; }
};

int main() {
  shardbus::NodeOptions options{.listen = "tcp://127.0.0.1:0"};
  options.store.url = "sqlite:wallets.db";
  auto node = shardbus::Node::start(options).value();
  node.host<Wallet>().check();
  std::cout << node.entity<Wallet>("ann").ask(Add{5}).value() << '\n';
}

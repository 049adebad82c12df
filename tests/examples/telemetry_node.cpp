// A member of a cluster with one release of the telemetry example's entities.
// Usage: telemetry_node NAME LISTEN STORE SEED...; prints its address, and leaves when stdin ends.
// Without arguments, it prints the descriptions.
#include "../../examples/telemetry/entities.hpp"

int main(int count, char** words) try {
  using namespace std::chrono_literals;
  if (count == 1) return std::cout << shardbus::describe_as_json(telemetry::types()) ? 0 : 1;
  shardbus::NodeOptions options{.name = words[1], .listen = words[2]};
  options.store.url = words[3];
  options.seeds.assign(words + 4, words + count);
  // No node is to lose its place or its leases because the machine is busy.
  options.failure_timeout = options.stable_after = options.store.lease_time = 60s;
  auto node = shardbus::Node::start(options).value();
  for (shardbus::EntityType& type : telemetry::types()) {
    type.options.shard_count = 16;
    node.host(std::move(type)).check();
  }
  std::cout << node.listen_address() << std::endl;
  std::cin.get();
  node.leave(60s).check();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}

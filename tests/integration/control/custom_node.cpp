// A node with custom placement functions and no types. Prints its address; runs until stdin ends.
#include <iostream>
#include <shardbus/node.hpp>

int main() {
  shardbus::NodeOptions options{.listen = "tcp://127.0.0.1:0"};
  options.partitioners = {{"room", "length", [](std::string_view id, std::uint32_t count) {
                             return static_cast<std::uint32_t>(id.size() % count);
                           }}};
  options.allocation_strategies = {{"oldest", [](const shardbus::AllocationRequest& request) {
                                      return request.candidates.front().name;
                                    }}};
  const shardbus::Node node = shardbus::Node::start(options).value();
  std::cout << node.listen_address() << '\n' << std::flush;
  std::cin.get();
}

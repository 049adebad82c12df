// In-process nodes with a counter type, for the tests in this folder.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <shardbus/shardbus.hpp>
#include <thread>

namespace shardbus::test {

using namespace std::chrono_literals;

struct Total {
  int handle(const int& amount) { return total += amount; }
  [[nodiscard]] int save() const { return total; }
  void load(int saved) { total = saved; }

  int total = 0;
};

inline Node start(const std::string& name, const Node* seed = nullptr, NodeOptions options = {}) {
  options.name = name;
  options.listen = "tcp://127.0.0.1:0";
  if (seed != nullptr) options.seeds = {seed->listen_address()};
  if (!options.log) options.log = [](LogLevel, std::string_view, std::string_view) {};
  return Node::start(std::move(options)).value();
}

inline Status host(Node& node, TypeOptions options = {.shard_count = 8}) {
  return node.host<Total>("total", std::move(options), on<int>("add"));
}

inline Client client_of(const Node& node, ClientOptions options = {}) {
  options.nodes = {node.listen_address()};
  return Client::connect(options).value();
}

inline bool eventually(const std::function<bool()>& holds) {
  for (int i = 0; i < 2000; ++i) {
    if (holds()) return true;
    std::this_thread::sleep_for(10ms);
  }
  return false;
}

// The first letter of each shard's owner.
inline std::string owners(const Node& node) {
  std::string letters;
  for (const auto& one :
       node.control().allocations("total").value_or(std::vector<ShardAllocation>())) {
    letters += one.owner.empty() ? '-' : one.owner[0];
  }
  return letters;
}

struct MoveCommand {
  std::string type;
  std::uint32_t shard = 0;
  std::string node;
  std::string order = "move";
  MSGPACK_DEFINE_MAP(type, shard, node, order)
};

inline bool order(const Node& coordinator, const MoveCommand& command) {
  return coordinator.entity("$node", "").ask<void>("order", command).has_value();
}

}  // namespace shardbus::test

// The surroundings of one simulated node's Driver: what ControlLoop provides in a real node.
#pragma once

#include "runtime/driver/driver_port.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {

class World::NodePort final : public runtime::DriverPort {
 public:
  NodePort(World& world, Node& node) : world_(world), node_(node) {}

  void run(Work work) override {
    node_.process->pass(world_.here(node_), [&] { work(node_.data()); });
  }
  void renew(const NodeInfo& self) override { world_.renew(node_, self); }
  void publish(const std::string& gossip) override { world_.publish(node_, gossip); }
  // Publications are missed until the subscription is established.
  void subscribe(const NodeInfo& node) override {
    node_.connected[node.key] = {node, world_.now() + world_.network_.delay() * 2};
  }
  void unsubscribe(NodeKey node) override { node_.connected.erase(node); }
  void skip_answers(bool skips) override { node_.skips_answers = skips; }
  void probe(const NodeInfo& node) override { world_.probe(node_, node.key); }
  void observe(const control::ControlOutput& output) override { world_.observe(node_, output); }

 private:
  World& world_;
  Node& node_;
};

}  // namespace shardbus::sim

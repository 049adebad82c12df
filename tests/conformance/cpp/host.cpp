#include "host.hpp"

#include <chrono>
#include <utility>

#include "entities.hpp"
#include "model.hpp"

namespace conformance {
namespace {

// As for the broker: a loaded machine may stall a process for seconds.
constexpr std::chrono::seconds kPatience{30};

std::vector<shardbus::EntityType> types_of(const Json& command) {
  if (command.contains("model")) return model_types(command);
  return command.value("values", false) ? value_types() : test_types();
}

}  // namespace

Json Host::host(const Json& command) {
  shardbus::NodeOptions options;
  options.cluster = command.at("cluster");
  options.name = command.value("node_name", "");
  options.listen = "tcp://127.0.0.1:0";
  command.at("addresses").get_to(options.seeds);
  options.store.url = command.at("store");
  options.security.node_key = command.value("node_key", "");
  options.failure_timeout = options.handoff_timeout = options.store.timeout = kPatience;
  shardbus::Node node = shardbus::Node::start(std::move(options)).value();
  for (shardbus::EntityType& type : types_of(command)) node.host(std::move(type)).check();
  node.wait_ready(timeout_of(command), 2).check();
  nodes_.put(command.at("worker"), std::move(node));
  return Json::object();
}

Json Host::stop(const Json& command) {
  return result_of(nodes_.take(command.at("worker"))->leave(2 * kPatience));
}

}  // namespace conformance

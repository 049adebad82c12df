// A node's optional PULL and PUB ports, from its start to its stop.
//
// Threads: `bind` and `start` while the node starts; the rest from any.
#pragma once

#include <atomic>
#include <memory>

#include "observe/log.hpp"
#include "runtime/node/link.hpp"
#include "shardbus/plain_ports.hpp"

namespace shardbus::runtime {

class PubPort;
class PullPort;

class NodePorts {
 public:
  NodePorts(PlainPorts wanted, observe::Log& log);
  ~NodePorts();
  NodePorts(const NodePorts&) = delete;
  NodePorts& operator=(const NodePorts&) = delete;

  // Before the guard starts. Errors: address_in_use, bad_address, exhausted.
  Status bind(transport::ZmqContext& context, transport::Guard* guard, std::size_t connections);
  // With the real addresses.
  [[nodiscard]] const PlainPorts& bound() const { return ports_; }
  // For each data plane, after NodeAccess has configured it.
  void configure(DataConfig& config);
  void start(Link& link);
  // In each round of the control loop.
  void service(Time now);
  void close_revoked();

  // The first step of a leave. What the senders have sent goes on arriving while `has_input`.
  void close_input(Time deadline);
  [[nodiscard]] bool has_input() const;
  // The last step of a leave that has to end by `deadline`.
  void finish_output(Time deadline);
  // Adds the input that `stop` has cut to the outcome of the leave.
  [[nodiscard]] Status with_losses(Status left) const;
  // Before the link stops. Not within a pass.
  void stop();

 private:
  PlainPorts ports_;
  observe::Log& log_;
  std::unique_ptr<PullPort> pull_;  // either may be null
  std::unique_ptr<PubPort> pub_;
  std::atomic<bool> stopped_{false};
};

}  // namespace shardbus::runtime

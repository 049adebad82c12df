// What a Driver needs from its process: threads and sockets in a node, events in the simulator.
#pragma once

#include <string>

#include "runtime/control/control_outputs.hpp"
#include "shardbus/message.hpp"

namespace shardbus::runtime {

class DataPlane;

// Implementations may read the driver, but must not give it input from within these calls.
class DriverPort {
 public:
  using Work = UniqueFunction<void(DataPlane&)>;
  virtual ~DriverPort() = default;

  // Runs `work` in a pass of the data plane, now or later, in the order of the calls.
  virtual void run(Work work) = 0;
  // Retires the data plane and installs one for `self`. Later work goes to the new one.
  virtual void renew(const NodeInfo& self) = 0;

  virtual void publish(const std::string& gossip) = 0;
  virtual void subscribe(const NodeInfo& node) = 0;
  virtual void unsubscribe(NodeKey node) = 0;
  // Whether gossip frames with wire::kAnswerTopic are left out, at all publishers. At first none
  // is.
  virtual void skip_answers(bool skips) = 0;
  // Checks whether the node's port refuses connections, for ControlPlane::on_proof_of_death.
  virtual void probe(const NodeInfo& node) = 0;

  // Sees each output before it is applied, for logs and traces.
  virtual void observe(const control::ControlOutput& output) = 0;
};

}  // namespace shardbus::runtime

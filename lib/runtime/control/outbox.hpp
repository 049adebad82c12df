// Collects the outputs of one batch, and knows whether the last one of all is among them.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "runtime/control/control_outputs.hpp"

namespace shardbus::control {

class Outbox {
 public:
  template <typename Output>
  void add(Output output) {
    outputs_.emplace_back(std::move(output));
  }
  void event(Severity severity, const char* name, std::string text);
  void leave_done();
  void down_self(const std::string& reason);
  std::vector<ControlOutput> take();

  [[nodiscard]] bool stopped() const { return stopped_; }

 private:
  std::vector<ControlOutput> outputs_;
  bool stopped_ = false;
};

}  // namespace shardbus::control

// Writes what the control plane reports to a node's log, in words that an operator can act on.
#pragma once

#include "observe/log.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/node/repeats.hpp"

namespace shardbus::runtime {

// Guarantees that a join which keeps failing does not flood the log. Threads: the control loop's.
class ControlLog {
 public:
  ControlLog(observe::Log& log, const Driver& driver) : log_(log), driver_(driver) {}

  void tell(LogLevel level, std::string_view event, const std::string& text);
  void tell(const control::Event& event);

 private:
  [[nodiscard]] std::string with_names(const std::string& text) const;

  observe::Log& log_;
  const Driver& driver_;
  Repeats repeats_;
};

// What the person who started a refused node can do about it; empty for other events.
std::string way_out(const control::Event& event);

}  // namespace shardbus::runtime

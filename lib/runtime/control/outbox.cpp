#include "runtime/control/outbox.hpp"

#include <algorithm>

namespace shardbus::control {

void Outbox::event(Severity severity, const char* name, std::string text) {
  add(Event{severity, name, std::move(text)});
}

void Outbox::leave_done() {
  stopped_ = true;
  add(LeaveDone{});
}

void Outbox::down_self(const std::string& reason) {
  if (stopped_) return;
  stopped_ = true;
  event(Severity::error, "downing.down_self", reason);
  add(DownSelf{reason});
}

// Connections first, the end last; within one kind the order in which they came up.
std::vector<ControlOutput> Outbox::take() {
  std::stable_sort(outputs_.begin(), outputs_.end(),
                   [](const auto& a, const auto& b) { return a.index() < b.index(); });
  return std::exchange(outputs_, {});
}

}  // namespace shardbus::control

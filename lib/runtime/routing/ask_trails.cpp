#include "runtime/routing/ask_trails.hpp"

namespace shardbus::runtime {

void AskTrails::follow(std::uint64_t slot, NodeKey next) {
  if (Asks::Ask* ask = asks_.slots().find(slot))
    passed_.emplace_back(std::exchange(ask->target, next), slot);
}

// A callback may send an ask that is forwarded at once, so the list is not iterated directly.
void AskTrails::fail_through(NodeKey node) {
  for (const auto& [passed, slot] : std::exchange(passed_, {})) {
    if (passed != node) {
      passed_.emplace_back(passed, slot);
    } else if (auto lost = asks_.slots().close(slot)) {
      asks_.fail(std::move(*lost), Errc::unknown_outcome, "a node that forwarded the ask died");
    }
  }
}

void AskTrails::sweep() {
  std::erase_if(passed_,
                [this](const auto& entry) { return asks_.slots().find(entry.second) == nullptr; });
}

}  // namespace shardbus::runtime

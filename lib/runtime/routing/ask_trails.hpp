// The nodes that open asks have passed through. A forwarder sends MOVED and the ask on different
// links, so the ask can die with it after the caller has heard that it went on.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "runtime/asks/ask_table.hpp"

namespace shardbus::runtime {

class AskTrails {
 public:
  explicit AskTrails(AskTable& asks) : asks_(asks) {}

  // The ask in `slot`, if it is open, has been forwarded to `next`.
  void follow(std::uint64_t slot, NodeKey next);
  // Ends the asks that passed through a dead node in `unknown_outcome`.
  void fail_through(NodeKey node);
  // Forgets the asks that have ended.
  void sweep();

 private:
  AskTable& asks_;
  std::vector<std::pair<NodeKey, std::uint64_t>> passed_;
};

}  // namespace shardbus::runtime

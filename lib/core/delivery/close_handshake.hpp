// Both ends of an acknowledged close (CLOSE.md), for one direction of one connection.
//
// Each end only moves forward. Input that is repeated or out of place is ignored, and the method
// returns false. An owner that takes one of its own steps out of order breaks an invariant.
#pragma once

#include <cstdint>

#include "base/invariant.hpp"

namespace shardbus::core {

// Named for the last step that the end has sent or received.
enum class CloseStep : std::uint8_t { none, drain, fin, fin_ack, done };

class CloseEnd {
 public:
  [[nodiscard]] CloseStep step() const { return step_; }
  [[nodiscard]] bool begun() const { return step_ != CloseStep::none; }

 protected:
  bool advance(CloseStep from, CloseStep to) {
    if (step_ != from) return false;
    step_ = to;
    return true;
  }

 private:
  CloseStep step_ = CloseStep::none;
};

// The node that wants no more calls.
class LeavingEnd : public CloseEnd {
 public:
  bool drain() { return advance(CloseStep::none, CloseStep::drain); }
  bool on_fin() { return advance(CloseStep::drain, CloseStep::fin); }
  void confirm() { invariant(advance(CloseStep::fin, CloseStep::fin_ack), "FIN_ACK follows FIN"); }
  void finish() { invariant(advance(CloseStep::fin_ack, CloseStep::done), "DONE follows FIN_ACK"); }
};

// The client or node that has been calling through it.
class SendingEnd : public CloseEnd {
 public:
  bool on_drain() { return advance(CloseStep::none, CloseStep::drain); }
  void finish() { invariant(advance(CloseStep::drain, CloseStep::fin), "FIN follows DRAIN"); }
  bool on_fin_ack() { return advance(CloseStep::fin, CloseStep::fin_ack); }
  bool on_done() { return advance(CloseStep::fin_ack, CloseStep::done); }
  // Whether a call through another node can no longer overtake those on this connection.
  [[nodiscard]] bool released() const { return step() >= CloseStep::fin_ack; }
};

}  // namespace shardbus::core

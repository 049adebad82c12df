// The last phase of a graceful leave, after the node has handed off its shards and its membership.
//
// Clients are sent elsewhere and get their outstanding answers. Peers say GOODBYE once nothing of
// theirs passes through this node. The node then says GOODBYE itself and waits for the
// confirmations, and for clients that are still reading.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/time.hpp"

namespace shardbus::runtime {

class DataPlane;

class Shutdown {
 public:
  static constexpr Duration kStepInterval = std::chrono::milliseconds(2);
  static constexpr Duration kLimit = std::chrono::seconds(4);

  // Ends by `deadline` at the latest. It waits for clients and peers for kLimit, which counts
  // from the end of the node's own work.
  explicit Shutdown(Time now, Time deadline = kNever);

  // Call it within a pass until `done`. True: it advanced, so the next pass can follow at once.
  // Otherwise wait kStepInterval. `working`: handlers, hooks or commits are still to finish.
  bool step(Time now, DataPlane& plane, bool working = false);
  // If true, refuse all further sends: they would follow the final GOODBYE. It becomes true one
  // step before that GOODBYE, so that sends already accepted from other threads go out first.
  [[nodiscard]] bool closed() const { return stage_ >= Stage::drained; }
  [[nodiscard]] bool done() const { return stage_ == Stage::done; }
  // What did not finish in time; empty if everything did.
  [[nodiscard]] std::string_view problem() const { return problem_; }

 private:
  enum class Stage : std::uint8_t { created, draining, drained, confirming, done };

  Stage stage_ = Stage::created;
  Time latest_;
  Time deadline_;
  Time peers_wait_until_;
  Time linger_until_{};
  std::string problem_;
};

}  // namespace shardbus::runtime

// Decides which node owns which shard while it is told that it may (NODES.md "Handoff", rules
// 3, 13, 20 to 24; "Election", rules 8 and 10). It sends commands and publishes what regions
// confirmed; it never claims for itself the right to decide, and nothing that it wants is true
// before a region says so.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/marks.hpp"
#include "core/coordinator/config.hpp"
#include "core/coordinator/coordinator_types.hpp"

namespace shardbus::coordinator {

// Invariants: at most one op per shard; every generation it gives is new and of its own term; an
// entry changes only on `owned` (or to unowned); a node gets a higher generation of a shard only
// when its owner confirmed, died, was removed, answered `frozen`, or reported that it let go of a
// shard that the table gave to nobody; nothing is sent before every reachable member reported.
class Coordinator {
 public:
  explicit Coordinator(Config config);
  Coordinator(Coordinator&& other) noexcept;
  Coordinator& operator=(Coordinator&& other) noexcept;
  ~Coordinator();

  std::vector<Output> step(Time now, const Input& input);
  [[nodiscard]] Time next_deadline() const;
  [[nodiscard]] std::string state_text() const;

  // The table it publishes; meaningful once it decided and all reports are in.
  [[nodiscard]] const AllocationTable& table() const;
  [[nodiscard]] bool active() const;
  // Whether a node owns nothing and no op concerns it.
  [[nodiscard]] bool drained(NodeKey node) const;
  [[nodiscard]] std::vector<Handoff> handoffs() const;
  [[nodiscard]] Plan plan(Time now) const;
  [[nodiscard]] AutopilotStatus autopilot() const;
  [[nodiscard]] std::vector<MapChange> map_changes() const;
  [[nodiscard]] bool repartitions() const;
  // Moves that operators wanted and that have not begun.
  [[nodiscard]] std::size_t waiting_moves() const;
  // Half of the last moves took no longer than this; zero: there was none.
  [[nodiscard]] Duration usual_move() const;
  [[nodiscard]] std::uint64_t ignored_answers() const;
  [[nodiscard]] std::uint64_t ignored_reports() const;
  [[nodiscard]] const Marks& marks() const;

 private:
  class Parts;

  std::unique_ptr<Parts> parts_;
};

}  // namespace shardbus::coordinator

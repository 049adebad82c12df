// Decides when a large cluster replaces most digests with heartbeats (NODES.md "Quiescence").
#pragma once

#include <cstdint>
#include <map>
#include <string_view>

#include "base/model/heartbeat.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/own_types.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

// A node that finds nothing wrong *agrees*, and answers the coordinator at every interval. While
// all do, the coordinator vouches for them, and the cluster is *quiescent*. One doubt at any node
// ends that before the others could suspect a living member. Downing and elections therefore always
// work on digests at the full rate.
class Quiescence {
 public:
  Quiescence(const ControlContext& context, Outbox& outbox, const Directory& directory,
             const Roster& roster, Liveness& liveness, Leadership& leadership,
             const OwnTypes& own_types);

  void on_heartbeat(const Heartbeat& heartbeat);
  // A node that was removed may not know it. It learns that from the list in full-rate digests.
  void on_stranger() { heard_stranger_ = true; }
  // `has_strangers`: this node talks to one that is no member.
  void review(bool has_strangers);
  [[nodiscard]] Time next_deadline() const;

  [[nodiscard]] bool holds() const { return holds_; }
  // Whether this node sends heartbeats.
  [[nodiscard]] bool beats() const { return leads() ? holds_ : agrees_; }
  [[nodiscard]] bool skips_answers() const { return agrees_ && !leads(); }
  // Since when the coordinator has heard every member.
  [[nodiscard]] Time all_heard_at() const { return all_heard_at_; }
  // Between digests while it holds.
  [[nodiscard]] Duration long_interval() const;

 private:
  struct Sender {
    std::uint64_t number = 0;
    Time agreed_at{};
  };

  [[nodiscard]] bool leads() const { return leadership_.election().claiming(); }
  [[nodiscard]] Duration patience() const;
  [[nodiscard]] std::string_view doubt(bool has_strangers);
  [[nodiscard]] std::string_view doubt_about(const Member& member) const;
  [[nodiscard]] Time confirmed_at() const;

  const ControlContext& context_;
  Outbox& outbox_;
  const Directory& directory_;
  const Roster& roster_;
  Liveness& liveness_;
  Leadership& leadership_;
  const OwnTypes& own_types_;

  std::map<NodeKey, Sender> senders_;  // members only
  Time doubts_until_{};
  Time all_heard_at_{};
  bool heard_stranger_ = false;  // since the last review
  bool agrees_ = false;
  bool holds_ = false;
};

}  // namespace shardbus::control

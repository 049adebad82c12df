// Who may decide, and this node's lease for strict types: both rest on repeated digests.
#pragma once

#include <cstdint>
#include <functional>

#include "core/election/election.hpp"
#include "core/lease/lease.hpp"
#include "runtime/control/control_context.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

class Leadership {
 public:
  Leadership(ControlContext& context, Outbox& outbox, const Roster& roster, Liveness& liveness);

  void step(const election::Input& input);
  // `answer`: its sender has an older set, and is to get this node's.
  void see_digest(const Digest& digest, const std::function<void(NodeKey)>& answer);
  void digest_sent(std::uint64_t number);
  void give_up_all();
  void feed();
  void see_table(const TableVersion& version);

  [[nodiscard]] const election::Election& election() const { return election_; }
  [[nodiscard]] const Vote& vote() const { return election_.vote(); }
  [[nodiscard]] bool deciding() const { return election_.authority() != Authority::none; }
  [[nodiscard]] Time lease_until() const { return lease_.until(); }

 private:
  ControlContext& context_;
  Outbox& outbox_;
  const Roster& roster_;
  Liveness& liveness_;

  election::Election election_;
  lease::Lease lease_;
};

}  // namespace shardbus::control

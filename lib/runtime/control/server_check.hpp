// Compares this node's database server with those in the digests of the other members.
#pragma once

#include "core/placement/server_proof.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

// Until it has passed, the node announces no durable type. So it gets no such shards, and nobody
// hears of its timeline. Only the first database is compared, since its directory names the others.
class ServerCheck {
 public:
  ServerCheck(const ControlContext& context, Outbox& outbox, const Directory& directory,
              const Roster& roster, const Liveness& liveness)
      : context_(context),
        outbox_(outbox),
        directory_(directory),
        roster_(roster),
        liveness_(liveness) {}

  void set_own(std::vector<ServerMark> marks) { own_ = std::move(marks); }
  void review();

  [[nodiscard]] bool passed() const {
    return own_.empty() || proof_.proof() == ServerMark::Proof::passed;
  }
  [[nodiscard]] bool is_stalled() const { return proof_.is_stalled(); }
  // Empty unless it has failed.
  [[nodiscard]] std::string refusal() const;
  [[nodiscard]] std::vector<ServerMark> own() const;
  [[nodiscard]] std::vector<ServerMark> others() const;

 private:
  const ControlContext& context_;
  Outbox& outbox_;
  const Directory& directory_;
  const Roster& roster_;
  const Liveness& liveness_;
  std::vector<ServerMark> own_;
  placement::ServerProof proof_;
};

}  // namespace shardbus::control

// Makes this node's digests and heartbeats, and says when and to whom they go.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/own_types.hpp"
#include "runtime/control/quiescence.hpp"
#include "runtime/control/roster.hpp"
#include "runtime/control/table_replica.hpp"

namespace shardbus::control {

class Gossip {
 public:
  Gossip(const ControlContext& context, Outbox& outbox, Directory& directory, const Roster& roster,
         Liveness& liveness, Leadership& leadership, const TableReplica& replica,
         const OwnTypes& own_types, const Quiescence& quiescence);

  // To a node that has an older set.
  void answer(NodeKey to);
  void keep_answers(const std::function<bool(NodeKey)>& needed);
  [[nodiscard]] Time next_deadline() const;
  void publish(NodeKey join_coordinator);
  Digest numbered_digest(bool with_list);
  void ask_for_set(NodeKey from);

  [[nodiscard]] const Digest& published() const { return published_; }
  void allow_pull() { set_pull_at_ = {}; }

 private:
  void publish_digest(NodeKey join_coordinator);
  void publish_heartbeat();
  [[nodiscard]] Time digest_due() const;
  [[nodiscard]] Time heartbeat_due() const;
  Digest make_digest();
  [[nodiscard]] std::vector<Repeat> repeats() const;
  [[nodiscard]] bool list_is_due() const;

  const ControlContext& context_;
  Outbox& outbox_;
  Directory& directory_;
  const Roster& roster_;
  Liveness& liveness_;
  Leadership& leadership_;
  const TableReplica& replica_;
  const OwnTypes& own_types_;
  const Quiescence& quiescence_;

  std::uint64_t digest_number_ = 0;
  Digest published_;  // content of the last one, its set brief
  Time published_at_{};
  bool publish_pending_ = false;
  std::uint64_t unchanged_since_ = 0;  // the first published digest with that content
  std::optional<Time> beat_at_;        // none: the last heartbeat ended the quiescence
  Time set_pull_at_{};
  std::map<NodeKey, Time> answered_at_;  // last "here is mine" to a node with an older set
};

}  // namespace shardbus::control

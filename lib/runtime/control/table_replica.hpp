// This node's copy of the allocation table: follows deltas, pulls what it missed, and keeps a
// history.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

#include "runtime/control/control_context.hpp"
#include "runtime/control/directory.hpp"
#include "runtime/control/leadership.hpp"
#include "runtime/control/liveness.hpp"
#include "runtime/control/outbox.hpp"
#include "runtime/control/roster.hpp"

namespace shardbus::control {

class TableReplica {
 public:
  TableReplica(ControlContext& context, Outbox& outbox, Directory& directory, const Roster& roster,
               Liveness& liveness, Leadership& leadership);

  // Of the table told last.
  [[nodiscard]] std::uint64_t shards_of(NodeKey node) const;
  void compare(const Digest& digest);
  // What this node has decided as coordinator: `delta` leads to `table`.
  void publish(TableDelta delta, const AllocationTable& table);
  void flush();
  void on_delta(NodeKey from, const TableDelta& delta);
  void adopt(NodeKey from, const AllocationTable& table);
  void on_pull(NodeKey from, const TablePull& request);

  [[nodiscard]] const AllocationTable& table() const { return table_; }
  [[nodiscard]] std::uint64_t hash() const;
  [[nodiscard]] const std::deque<Change>& history() const { return history_; }
  void allow_pull() { pull_at_ = {}; }

 private:
  void pull(NodeKey from, const TableVersion& have);
  void note_change(Change change);
  void note_delta(const TableDelta& delta);
  void note_table(const AllocationTable& table);
  void count_loads();

  ControlContext& context_;
  Outbox& outbox_;
  Directory& directory_;
  const Roster& roster_;
  Liveness& liveness_;
  Leadership& leadership_;

  AllocationTable table_;
  mutable std::optional<std::uint64_t> table_hash_;
  TableVersion table_told_;
  std::map<NodeKey, std::uint64_t> loads_;  // shards of each owner in the table told last
  std::deque<Change> history_;
  Time pull_at_{};
};

}  // namespace shardbus::control

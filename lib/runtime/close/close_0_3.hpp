// The close with peers that acknowledge nothing: those of release 0.3.0 or earlier, and scripts
// without a handshake. Their protocol leaves no choice but to wait for fixed times.
#pragma once

#include <map>
#include <set>

#include "runtime/routing/topology.hpp"

namespace shardbus::runtime {

// With nodes. Such a peer starts its part only when it sees the removal from the member set.
class TimedLinkClose {
 public:
  TimedLinkClose(DataContext& context, Links& links, Topology& topology)
      : context_(context), links_(links), topology_(topology) {}

  void on_removed(NodeKey node);
  void on_goodbye(NodeKey node);
  void tick();
  [[nodiscard]] bool any() const { return !leavers_.empty(); }

  // --- once this node has left ---
  [[nodiscard]] bool has_finished(NodeKey node);
  // Sends the last GOODBYE. True: it was answered, or never will be.
  bool finish(NodeKey node);

 private:
  struct Leaver {
    Time deadline{};
    bool said = false;  // our GOODBYE
  };
  bool is_overdue();

  DataContext& context_;
  Links& links_;
  Topology& topology_;
  std::map<NodeKey, Leaver> leavers_;
  std::set<NodeKey> finished_;  // members whose GOODBYE has come
  Time deadline_ = kNever;
};

// With clients and workers, after their GOODBYE.
class TimedSessionClose {
 public:
  TimedSessionClose(DataContext& context, Sessions& sessions)
      : context_(context), sessions_(sessions) {}

  // Whether they seem to have stopped calling and to have read their replies. Call it in every
  // step. Those that keep calling are refused some seconds after the node was last `working`.
  bool settle(bool working);

 private:
  DataContext& context_;
  Sessions& sessions_;
  Time refuse_at_ = kNever;
  Time quiet_at_{};
};

}  // namespace shardbus::runtime

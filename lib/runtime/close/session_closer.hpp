// The node's side of the acknowledged close with clients and workers (CLOSE.md).
#pragma once

#include "base/model/standing.hpp"
#include "runtime/close/delivery_barrier.hpp"
#include "runtime/watch/watch_hub.hpp"

namespace shardbus::runtime {

// Guarantees that a session gets FIN_ACK only when its calls cannot be overtaken, and DONE only
// behind its last reply.
class SessionCloser {
 public:
  SessionCloser(DataContext& context, const RoutingParts& parts, DeliveryBarrier& barrier,
                WatchHub& watchers)
      : context_(context),
        sessions_(parts.sessions),
        held_(parts.held),
        watchers_(watchers),
        barrier_(barrier) {}

  // Sends DRAIN to those sessions, and has new ones of their kind rejected. The scope only grows.
  // The sessions in `needed` get it from a later call.
  void drain(DrainScope scope, const Standing& standing,
             const std::set<std::uint64_t>& needed = {});
  // Whether every drained session has sent its FIN, and the calls before that have been routed.
  [[nodiscard]] bool calls_ended() const;
  void tick();
  [[nodiscard]] Time next_deadline() const {
    return sessions_.closing().empty() ? kNever : context_.now;
  }

 private:
  [[nodiscard]] std::set<std::uint32_t> buffered_tags(bool only_tells = false) const;
  void request_barrier();

  DataContext& context_;
  Sessions& sessions_;
  const HeldQueues& held_;
  WatchHub& watchers_;
  DeliveryBarrier& barrier_;
  std::uint64_t put_backs_ = 0;  // as last seen
  bool put_off_ = false;         // a session within the scope has had no DRAIN yet
};

}  // namespace shardbus::runtime

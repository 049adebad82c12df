// Learns when the messages that this node has routed are with their owners.
#pragma once

#include <map>

#include "runtime/routing/router.hpp"

namespace shardbus::runtime {

// Once a round has passed, no message that enters at another node can overtake one that this node
// had routed before the round was requested. Messages that still wait for an owner are not covered.
class DeliveryBarrier {
 public:
  DeliveryBarrier(DataContext& context, const RoutingParts& parts, Router& router);

  [[nodiscard]] std::uint64_t request() { return requested_ = begun_ + 1; }
  [[nodiscard]] bool passed(std::uint64_t round) const {
    return round < begun_ || (round == begun_ && open_.empty());
  }
  void tick();

 private:
  // Proxied messages take the node's route, and those of smart clients go to its region.
  enum class Path : std::uint8_t { route, region };
  struct Fence {
    std::uint32_t type = 0;
    ShardId shard;
    Path path = Path::route;
    Time resend_at{};
    Duration pause{};
  };

  void begin();
  void send(std::uint64_t id);
  // An owner keeps one waiting fence per sender, so each path has a sender of its own.
  [[nodiscard]] std::uint64_t sender_of(Path path) const {
    return context_.self().value ^ (path == Path::route ? 1U : 2U);
  }

  DataContext& context_;
  RoutingParts parts_;
  std::map<std::uint64_t, Fence> open_;  // by id; at most two for each shard
  std::uint64_t last_id_ = 0;
  std::uint64_t begun_ = 0, requested_ = 0;
};

}  // namespace shardbus::runtime

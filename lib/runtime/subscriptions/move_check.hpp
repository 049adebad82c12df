// Finds out whether a tool before 0.4.0 has moved a subscription's sources since its start.
#pragma once

#include "core/subscription/unlisted.hpp"
#include "runtime/subscriptions/parts.hpp"

namespace shardbus::subscription {

// Older nodes can only have written to a shard before this node's lease. So it is enough to ask
// the shard's own database once between the grant and the first use. No other has to answer.
class MoveCheck {
 public:
  MoveCheck(const Parts& parts, const Registry& registry, const Unlisted& unlisted)
      : parts_(parts), registry_(registry), unlisted_(unlisted) {}

  // False until the database has answered, if a subscription to the type has a start. The registry
  // must be as new as the lease allows. Paused shards are woken when it is worth asking again.
  bool has_checked(DurableShard& shard);
  // Has the shards that this node serves checked again for each start that is new to it.
  void before_adopting(const Registry& next) const;
  [[nodiscard]] bool has_lost_floor(const Subscription& one) const;

  void step();
  [[nodiscard]] Time next_deadline() const { return retry_at_; }
  [[nodiscard]] bool is_busy() const { return open_calls_ != 0; }

 private:
  using Place = std::pair<std::string, std::uint32_t>;  // a type and a database
  struct Calls {
    std::uint64_t succeeded = 0;  // the number of the last one that has
    bool is_open = false, has_failed = false;
  };

  void ask(const Place& place);
  [[nodiscard]] std::vector<Subscription> with_starts(const std::string& source) const;

  const Parts& parts_;
  const Registry& registry_;
  const Unlisted& unlisted_;
  std::map<Place, Calls> calls_;
  std::uint64_t begun_ = 0, open_calls_ = 0;
  Time retry_at_ = kNever;
  // The starts, by receiver and source, because a later one is not affected.
  std::map<std::pair<std::string, std::string>, std::optional<std::uint64_t>> lost_;
};

}  // namespace shardbus::subscription

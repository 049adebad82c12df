// Decides when a subscriber's host may be told that it has started.
#pragma once

#include "runtime/shared/host_verdict.hpp"
#include "runtime/subscriptions/lease_census.hpp"
#include "runtime/subscriptions/registry_keeper.hpp"

namespace shardbus::subscription {

// A subscription is confirmed once it is stored, and the holders of its source's leases have read
// it. Later holders read it first, so each later event is committed with a mark.
//
// Only marks tell `now` which events are new, so its hosts are refused until then. Any other
// subscription begins with what is retained, so its hosts start without that if it takes long.
class Confirmations {
 public:
  Confirmations(const Parts& parts, RegistryKeeper& keeper) : parts_(parts), keeper_(keeper) {}

  // For a host that wants to attach. It has to repeat this while it waits. The subscriptions of
  // those that have attached need no request.
  void request(const std::string& receiver, const release::Description& description);
  [[nodiscard]] runtime::HostVerdict judge(const std::string& receiver,
                                           const release::Description& description) const;
  // For a new incarnation of the node, which may find the first database down.
  void succeed(const Confirmations& former);

  void step();
  [[nodiscard]] Time next_deadline() const;
  // Whether `judge` may still have a host wait.
  [[nodiscard]] bool is_busy() const;

 private:
  struct Attempt;
  using AttemptPtr = std::shared_ptr<Attempt>;

  [[nodiscard]] bool is_confirmed(const Key& key) const;
  void want(const Key& key, const SubscriptionSpec& spec);
  void on_read(const AttemptPtr& attempt);
  void declare(const AttemptPtr& attempt);
  void take_census(const AttemptPtr& attempt, const Subscription& stored);
  void end_round(Attempt& attempt, const Status& outcome) const;

  const Parts& parts_;
  RegistryKeeper& keeper_;
  std::map<Key, AttemptPtr> attempts_;
  std::map<Key, SubscriptionSpec> hosted_;  // as of `seen_changes_`
  std::set<Key> inherited_;  // these count as confirmed until the registry has been read
  std::uint64_t seen_changes_ = 0;
};

}  // namespace shardbus::subscription

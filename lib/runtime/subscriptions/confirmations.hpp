// Decides when a subscriber's host may be told that it has started.
#pragma once

#include "runtime/subscriptions/host_verdict.hpp"
#include "runtime/subscriptions/lease_census.hpp"
#include "runtime/subscriptions/registry_keeper.hpp"

namespace shardbus::subscription {

// A subscription is confirmed once it is stored, and the holders of its source's leases have read
// it. Later holders read it first, so each later event is committed with a mark.
//
// Until then, events may be trimmed. Only `after=0` reports that as a gap, so only its hosts start
// without a confirmation if that takes long.
//
// A host with another `after` also waits until the subscription's start is stored, even if it was
// confirmed for `after=0`.
class Confirmations {
 public:
  Confirmations(const Parts& parts, RegistryKeeper& keeper) : parts_(parts), keeper_(keeper) {}

  // For a host that wants to attach. It has to repeat this while it waits. The subscriptions of
  // those that have attached need no request.
  void request(const std::string& receiver, const release::Description& description);
  [[nodiscard]] runtime::HostVerdict judge(const std::string& receiver,
                                           const release::Description& description) const;

  void step();
  [[nodiscard]] Time next_deadline() const;
  // Whether `judge` may still have a host wait.
  [[nodiscard]] bool is_busy() const;

 private:
  struct Attempt;
  using AttemptPtr = std::shared_ptr<Attempt>;

  [[nodiscard]] bool has_begun(const Key& key, bool with_start) const;
  [[nodiscard]] bool needs_start(const Key& key, const SubscriptionSpec& spec) const;
  [[nodiscard]] bool is_complete(const Key& key, const SubscriptionSpec& spec) const;
  void want(const Key& key, const SubscriptionSpec& spec);
  void review();
  [[nodiscard]] Time next_round(const Attempt& attempt) const;
  void on_unread(const AttemptPtr& attempt, const Status& error);
  void on_read(const AttemptPtr& attempt);
  void declare(const AttemptPtr& attempt);
  void take_census(const AttemptPtr& attempt, const Subscription& stored);
  void take_start(const AttemptPtr& attempt);
  void confirm(const AttemptPtr& attempt, std::optional<std::uint64_t> start);
  void end_round(Attempt& attempt, const Status& outcome) const;

  const Parts& parts_;
  RegistryKeeper& keeper_;
  std::map<Key, AttemptPtr> attempts_;
  std::map<Key, SubscriptionSpec> hosted_;  // as of `seen_changes_`
  std::uint64_t seen_changes_ = 0;
};

// With this action of kSyncMethod, the member says whether its sources mark their events for the
// subscription. That stands in for a confirmation while the registry is damaged.
inline constexpr std::string_view kMarkingAction = "marking";
// A member's side of that.
void confirm_marking(RegistryKeeper& keeper, const Key& key, RegistryKeeper::Done done);

}  // namespace shardbus::subscription

// The workload of `--subscriptions`. A mirror subscribes late to the carts of the bank, and to
// diaries, which erase themselves. Its handlers fail, and an operator pauses, replays and skips.
#pragma once

#include "sim/account.hpp"
#include "sim/subscription_audit.hpp"
#include "sim/world.hpp"

namespace shardbus::sim {

// Create it before any node starts.
class Subscribers {
 public:
  Subscribers(World& world, Branch& branch);

  [[nodiscard]] SubscriptionAudit& audit() { return audit_; }
  [[nodiscard]] const SubscriptionAudit& audit() const { return audit_; }

 private:
  EntityType draw_diary();
  EntityType draw_mirror();
  void write_later();
  void operate_later();
  void skip_poison(const subscription::Subscription& subscription);
  void command(const std::string& source, const char* action, const std::string& id = {},
               std::uint64_t revision = 0);

  World& world_;
  Branch& branch_;
  Random random_{branch_.random.next()};
  const bool notices_ = random_.chance(0.6);
  // From a copy, so that the other draws of a seed stay as they are.
  const SubscriptionSpec::After after_ = Random(random_).below(3) == 0
                                             ? SubscriptionSpec::After::now
                                             : SubscriptionSpec::After::oldest;
  SubscriptionAudit audit_{world_.database().data(), world_.ledger(), notices_, after_};
  std::uint64_t entries_ = 0;
};

}  // namespace shardbus::sim

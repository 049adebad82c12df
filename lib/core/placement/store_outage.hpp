// Decides whether a node that cannot reach a type's database leaves the type to other hosts.
#pragma once

#include <map>

#include "base/ids.hpp"
#include "base/model/store_contact.hpp"
#include "base/time.hpp"

namespace shardbus::placement {

// One lasts as long as the node's own silence. It yields only to a host that has kept reaching the
// database for longer than that host needs to notice an outage. So nothing moves when all lose the
// database, although they notice that, and its return, at different times.
class StoreOutage {
 public:
  using Hosts = std::map<NodeKey, const StoreContact*>;  // the others that could take shards

  bool yields(Time now, const Hosts& others) {
    constexpr Duration kGossip = std::chrono::milliseconds(300);
    // After a shared outage, this node may still be waiting for a call to time out.
    constexpr int kSharedFactor = 3;
    std::erase_if(watched_, [&](const auto& one) { return !others.contains(one.first); });
    yields_ = yields_ && !others.empty();
    for (const auto& [key, contact] : others) {
      Watched& host = watched_[key];
      if (contact->state != StoreContact::State::reached) {
        host = {kNever, contact->state == StoreContact::State::silent};
        continue;
      }
      host.reached_since = std::min(host.reached_since, now);
      const Duration proof = std::chrono::milliseconds(contact->notice_ms) + kGossip;
      yields_ =
          yields_ || now - host.reached_since >= proof * (host.was_silent ? kSharedFactor : 1);
    }
    return yields_;
  }

 private:
  struct Watched {
    Time reached_since = kNever;
    bool was_silent = false;
  };

  std::map<NodeKey, Watched> watched_;
  bool yields_ = false;
};

}  // namespace shardbus::placement

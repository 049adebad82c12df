// The reply ports that durable entities have kept beyond their turns, and how long each is awaited.
#pragma once

#include <algorithm>
#include <map>
#include <tuple>

#include "runtime/calls/call.hpp"

namespace shardbus::runtime {

// A call is listed only while it has its slot, so the limit of open asks bounds this too.
class KeptPorts {
 public:
  struct Held {
    std::string_view entity;  // valid until the next change
    std::uint64_t slot = 0;
    Time since;
  };

  void add(const Call& call, Time now, Duration wait) {
    ports_[{call.shard, call.entity, call.slot}] = {call.ports, now, now + wait};
  }
  void remove(const Call& call) {
    if (call.ports != nullptr) ports_.erase({call.shard, call.entity, call.slot});
  }
  void clear() { ports_.clear(); }

  // Whether a move has to wait for one of this entity.
  [[nodiscard]] bool any_awaited(std::uint64_t shard, std::string_view entity, Time now) const {
    return !ports_.empty() &&
           std::any_of(ports_.lower_bound(Key(shard, entity, 0)),
                       ports_.upper_bound(Key(shard, entity, UINT64_MAX)),
                       [now](const auto& one) { return one.second.is_awaited(now); });
  }
  // Among the entities whose ids `is_active` accepts.
  [[nodiscard]] std::optional<Held> oldest_awaited(std::uint64_t shard, Time now,
                                                   auto is_active) const {
    std::optional<Held> oldest;
    const auto end = ports_.lower_bound(Key(shard + 1, "", 0));
    for (auto at = ports_.lower_bound(Key(shard, "", 0)); at != end; ++at) {
      const auto& [key, port] = *at;
      if (port.is_awaited(now) && (!oldest || port.since < oldest->since) &&
          is_active(std::get<1>(key)))
        oldest = {std::get<1>(key), std::get<2>(key), port.since};
    }
    return oldest;
  }

 private:
  using Key = std::tuple<std::uint64_t, std::string, std::uint64_t>;  // shard, entity and slot
  struct Port {
    [[nodiscard]] bool is_awaited(Time now) const { return now < until && use->is_awaited(); }

    const PortUse* use = nullptr;
    Time since, until;
  };

  std::map<Key, Port> ports_;
};

}  // namespace shardbus::runtime

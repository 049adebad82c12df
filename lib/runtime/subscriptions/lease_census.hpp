// Finds out whether the holder of each lease of a type has committed its earlier writes.
#pragma once

#include "runtime/subscriptions/parts.hpp"

namespace shardbus::subscription {

// It is complete once members have confirmed all shards of one partition map, because only those
// are sure to cover every id. Their answers may come from several rounds of asks.
class LeaseCensus {
 public:
  // A member's side: answers after a check of the lease of each of `shards`, which have one type.
  static void confirm(const Parts& parts, const std::vector<DurableShard*>& shards,
                      const ReplyAddress& to);

  // With `sources_if_any`, a type without hosts only needs each member to have read the registry.
  enum class Of : std::uint8_t { sources, sources_if_any, receivers };
  // One round of asks, which also have the members read the registry. `done` gets ok if the census
  // is complete, after which the next one begins. It must keep this object alive.
  void take(const Parts& parts, Of role, const std::string& type,
            std::function<void(const Status&)> done);

 private:
  void note(std::string_view answer);

  std::map<std::uint64_t, std::set<std::uint64_t>> confirmed_;  // shards, by version of the map
  bool complete_ = false;
};

}  // namespace shardbus::subscription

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

  void note(std::string_view answer);
  [[nodiscard]] bool is_complete() const { return complete_; }

 private:
  std::map<std::uint64_t, std::set<std::uint64_t>> confirmed_;  // shards, by version of the map
  bool complete_ = false;
};

}  // namespace shardbus::subscription

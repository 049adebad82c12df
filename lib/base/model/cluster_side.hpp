// The part of a cluster that one node is in contact with. After a split brain there are several.
#pragma once

#include <cstdint>

#include "base/model/keys.hpp"

namespace shardbus {

struct ClusterSide {
  KeySet members;            // empty: unknown
  bool quorum = false;       // a majority of a member set that never counted by evidence alone
  std::uint64_t oldest = 0;  // the lowest incarnation among `members`
  friend bool operator==(const ClusterSide&, const ClusterSide&) = default;
};

}  // namespace shardbus

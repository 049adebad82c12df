// How far a node's graceful leave has come in the cluster.
#pragma once

namespace shardbus {

struct Standing {
  bool leaving = false;
  bool others_stay = false;  // a reachable member is up and not leaving
  bool alone = false;        // it is the only member
  bool handed_over = false;  // it owns no shard, or nobody is left to take one
  bool left = false;         // it is no member, so it learns of no more tables or deaths
  bool expelled = false;     // it has left because others removed it as failed
  bool all_leave = false;    // every living member has declared that
  [[nodiscard]] bool gets_owners() const { return others_stay && !left; }
  friend bool operator==(const Standing&, const Standing&) = default;
};

}  // namespace shardbus

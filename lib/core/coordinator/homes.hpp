// Decides which nodes may own a shard, and whether it may leave the one that it has.
#pragma once

#include <string>
#include <vector>

#include "core/coordinator/members.hpp"
#include "core/coordinator/shard_book.hpp"

namespace shardbus::coordinator {

inline constexpr const char* kSuspended = "moves for balance are suspended";

class Homes {
 public:
  Homes(const Members& members, const ShardBook& book) : members_(members), book_(book) {}

  [[nodiscard]] bool cordoned(const Peer& peer) const;
  [[nodiscard]] bool draining(const Peer& peer) const;
  [[nodiscard]] bool may_own(const Peer& peer, const std::string& type, std::size_t count) const;
  [[nodiscard]] std::vector<const Peer*> homes_for(const std::string& type,
                                                   std::size_t count) const;
  // Whether it is a leaving node that still has a worker for the type, and can take its shards.
  [[nodiscard]] bool has_last_worker(const Peer& peer, const std::string& name, const Type& type,
                                     const Loads& totals) const;
  [[nodiscard]] NodeKey pin_of(const ShardName& shard) const;
  [[nodiscard]] bool may_rehome(const std::string& name, NodeKey from) const;
  [[nodiscard]] bool fixed(const ShardName& name, const Shard& shard, const Peer* owner) const;
  [[nodiscard]] std::string why_frozen() const;

 private:
  const Members& members_;
  const ShardBook& book_;
};

}  // namespace shardbus::coordinator

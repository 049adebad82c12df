// The finished operations of one entity type on a node, with their replies.
//
// The oldest go first, by their age across moves, so an arriving shard cannot displace newer ones.
// When replies exceed their byte limit, the ids stay: a repeat then fails instead of running again.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "base/ids.hpp"
#include "base/model/behaviour.hpp"

namespace shardbus::core {

using OperationKey = std::tuple<std::uint32_t, std::string, std::string>;  // shard, entity, id

class OperationWindow {
 public:
  struct Entry {
    std::uint64_t fingerprint = 0;  // of the message
    Time finished;
    Errc code = Errc::ok;
    std::string reply;
    std::uint64_t serial = 0;
  };

  void set_limits(std::size_t operations, std::size_t reply_bytes) {
    size_max_ = operations;
    bytes_max_ = reply_bytes;
  }

  [[nodiscard]] const Entry* find(const OperationKey& key) const;
  void record(OperationKey key, Entry entry);
  void forget(const OperationKey& key);
  std::vector<SavedOperation> take_shard(ShardId shard, Time now);

  [[nodiscard]] std::size_t size() const { return entries_.size(); }

 private:
  using Entries = std::map<OperationKey, Entry>;
  struct Older {
    bool operator()(Entries::iterator a, Entries::iterator b) const {
      return std::tie(a->second.finished, a->second.serial) <
             std::tie(b->second.finished, b->second.serial);
    }
  };

  // Up to this size, evicting a reply would free next to nothing.
  static constexpr std::size_t kSmallReply = 32;

  std::string take_reply(Entries::iterator entry);
  Entries::iterator erase(Entries::iterator entry);

  Entries entries_;
  std::set<Entries::iterator, Older> by_age_, large_by_age_;
  std::size_t size_max_ = 1, bytes_max_ = 0;
  std::size_t large_bytes_ = 0;
  std::uint64_t serials_ = 0;
};

}  // namespace shardbus::core

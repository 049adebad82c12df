// Which ids should be remembered, and which of them the store has yet to be told about.
//
// Changes to one id are merged, so even while the store is down they are bounded by the entities
// that are active or stored.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "runtime/entity/entity_table.hpp"
#include "shardbus/remember_store.hpp"

namespace shardbus::runtime {

class RememberedIds {
 public:
  enum class Stored : std::uint8_t { no, maybe, yes };
  struct Entry {
    bool wanted = false;
    Stored stored = Stored::maybe;
    bool has_run = false;     // a failure to start does not forget it
    bool restarting = false;  // it is in the queue of Restarts
    std::uint8_t attempts = 0;
  };
  struct Shard {
    EntityShard* entities = nullptr;
    bool owned = false;
    bool loaded = false;
    std::uint64_t stay = 0;  // counts the times that it has left
    std::size_t writing = 0;
    std::set<std::string, std::less<>>
        withdrawn{};  // forgotten during that write, and not to be retried
    std::map<std::string, Entry, std::less<>> ids{};
    std::map<std::string, bool, std::less<>> unwritten{};  // outlives the stay
  };
  struct Write {
    std::vector<RememberChange> changes;
    std::vector<Shard*> shards;  // of each change; null for ids that change their shard
  };

  Shard& shard(EntityShard& entities) {
    return shards_.try_emplace(entities.key(), Shard{&entities}).first->second;
  }
  [[nodiscard]] static Entry* find(Shard& shard, std::string_view id);
  Entry& remember(Shard& shard, std::string_view id);
  // `if_stored`: only if it is known to be.
  void forget(Shard& shard, std::string_view id, bool if_stored = false);
  void relocate(const std::string& type, const RememberedId& stored, ShardId to);

  [[nodiscard]] std::size_t unwritten() const { return unwritten_ + relocations_.size(); }
  Write begin_write();
  void end_write(const Write& write, bool succeeded);

 private:
  void mark(Shard& shard, std::string_view id, bool wanted);

  std::map<std::uint64_t, Shard> shards_;
  std::set<std::uint64_t> changed_;
  std::vector<RememberChange> relocations_;
  std::size_t unwritten_ = 0;
};

}  // namespace shardbus::runtime

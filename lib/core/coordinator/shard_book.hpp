// What the coordinator knows about each shard. It is the only writer of the table, so every change
// of that is published.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/coordinator/load_book.hpp"
#include "core/coordinator/members.hpp"
#include "core/coordinator/repartitioner.hpp"
#include "core/coordinator/shard_needs.hpp"
#include "core/coordinator/tenure.hpp"

namespace shardbus::coordinator {

struct Claim {  // one line of a region's report
  NodeKey node;
  RegionState state = RegionState::none;
  Generation generation;
  NodeKey other;
};

struct Shard {
  TableEntry entry;
  Op op;
  bool held = false;  // a member that may own it can be neither asked nor written off
  NodeKey former;     // owns it until it hears, and reports, that the table gives it to nobody
  std::optional<PlannedMove> wanted;  // by an operator, once
  std::string wanted_by;
  Time rests_until{};
  bool rests_by_order = false;  // an operator put it there
  Time retry_at{};              // its owner refused to move it
  Duration retry_wait{};
  std::vector<Claim> claims;
};

// How the autopilot overrides a strategy that counts shards.
enum class Steering : std::uint8_t {
  none,
  measuring,  // no moves for balance yet: they might undo those of the last coordinator
  by_load,
};

using Loads = std::map<NodeKey, std::uint64_t>;  // shards of all types
struct Type {
  Type(const std::string& name, std::uint32_t count) : shards(count), map(name, count) {}
  [[nodiscard]] std::uint32_t count() const { return map.type().shard_count; }
  Shard& grow(ShardId shard) {
    if (shard.value >= shards.size()) shards.resize(shard.value + 1);
    return shards[shard.value];
  }
  // Not for placement or operators to move now.
  [[nodiscard]] bool reserves(ShardId shard) const {
    return awaits_map || !map.uses(shard) || map.ties(shard);
  }

  std::vector<Shard> shards;  // `count`, and those that are or have been split off
  Repartitioner map;
  ShardNeeds needs;
  bool awaits_map = false;
  Time unhosted_since = kNever;
  Time worker_due{};  // until then, a leaving node's worker may come; kNever: it is still busy
  bool strict = false;
  Steering steering = Steering::none;
};

class ShardBook {
 public:
  ShardBook(Tenure& tenure, const Members& members) : tenure_(tenure), members_(members) {}

  void start_term(const AllocationTable& known);
  void adopt(const AllocationTable& known);
  Type* ensure_type(const std::string& name, std::uint32_t shard_count);
  void learn_types();
  void note_strict();
  Shard* find_shard(const ShardName& name);
  void end_rests();
  void retry_refused();
  void set_entry(const ShardName& name, Shard& shard, const TableEntry& entry, Cause cause,
                 const std::string& actor = {});
  void set_orders(Orders orders);
  void record_map(const TypeMap& type);
  void publish(std::vector<Output>& out);
  [[nodiscard]] bool drained(NodeKey node) const;
  [[nodiscard]] std::vector<Handoff> handoffs() const;
  [[nodiscard]] std::size_t waiting_moves() const;
  [[nodiscard]] Holdings holdings() const;
  [[nodiscard]] Loads loads() const;
  [[nodiscard]] const AllocationTable& table() const { return table_; }
  [[nodiscard]] std::map<std::string, Type>& types() { return types_; }
  [[nodiscard]] const std::map<std::string, Type>& types() const { return types_; }

 private:
  Tenure& tenure_;
  const Members& members_;
  AllocationTable table_;
  std::uint64_t table_number_ = 0;  // of table versions; never reset
  std::map<std::string, Type> types_;
  std::vector<TableChange> changes_;   // since the last publication
  std::vector<TypeMap> changed_maps_;  // likewise
  bool orders_changed_ = false;        // likewise
  bool new_version_ = false;           // publish even without a change
};

}  // namespace shardbus::coordinator

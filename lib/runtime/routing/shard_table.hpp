// The route and the region of every shard that a node knows, and reports about them.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/short_text.hpp"
#include "core/delivery/route.hpp"
#include "core/region/region.hpp"
#include "runtime/catalog/catalog.hpp"
#include "runtime/net/links.hpp"

namespace shardbus::runtime {

struct EntityShard;

// A message that waits at its sender: for an owner, for a fence, or for the type to appear.
struct HeldMessage {
  std::string envelope;
  std::uint64_t slot = 0;  // 0: a tell
  Time deadline = kNever;  // of the message itself
  Time until = kNever;     // it waits no longer, and then ends in:
  Errc ends_in = Errc::expired;
  std::uint64_t client = 0;  // the smart client that sent it, while its type is not known
};

// A list: there is one for every shard, and an empty deque takes half a KiB.
using HeldMessages = std::list<HeldMessage>;

struct Shard {
  Shard(NodeKey self, std::uint32_t limit) : region(self, limit) {}
  HeldMessages held;  // beside the route: every message asks both
  core::Route route;
  EntityShard* entities = nullptr;  // once it has been owned here
  // Smart clients' messages take this node's route, never its region: their fences know only the
  // original shards, so they could not keep the order across a split.
  bool proxies = false;
  bool repartitions = false;   // its entities are stopping because ids change their shard
  bool move_can_wait = false;  // see BeginHandoff::patient
  core::Region region;
};

struct Type {
  [[nodiscard]] std::uint32_t slots() const { return static_cast<std::uint32_t>(shards.size()); }

  TypeInfo* info = nullptr;  // the next three are copies, for the lookup of every message
  std::string name;
  std::uint32_t index = 0;
  std::uint32_t shard_count = 0;
  std::vector<Shard> shards;  // `shard_count`, then split ones; addresses are stable
};

class ShardTable {
 public:
  ShardTable(DataContext& context, Catalog& catalog, Links& links)
      : context_(context), catalog_(catalog), links_(links) {}

  Type* find_type(std::string_view name) {
    return last_type_ != nullptr && same_text(last_type_->name, name) ? last_type_ : search(name);
  }
  // For a new name. Null: the catalog is full.
  Type* add(std::string_view name, std::uint32_t shard_count);
  // Makes the shards of a type anew, as many as the catalog says.
  void fill(Type& type);
  // Adds shards up to this one. False: the type cannot have it.
  bool grow(Type& type, ShardId id);
  [[nodiscard]] std::deque<Type>& types() { return types_; }
  [[nodiscard]] const std::deque<Type>& types() const { return types_; }

  [[nodiscard]] const AllocationTable& table() const { return table_; }
  void set_table(const AllocationTable& table) { table_ = table; }
  [[nodiscard]] Term highest_term() const { return highest_term_; }
  void note_term(Term term);
  // The error for a message that waits too long for this shard.
  [[nodiscard]] Errc ends_in(const Type& type, const Shard& shard) const;
  // Whether some member could own the type's shards, although the table may not say so yet.
  [[nodiscard]] bool has_host(std::string_view type) const;

  // Smart clients whose messages to a shard were proxied, with the id of the fence behind them (0:
  // none yet). The messages of all others went to the region.
  using Proxied = std::map<std::pair<const Shard*, std::uint64_t>, std::uint64_t>;
  [[nodiscard]] Proxied& proxied() { return proxied_; }
  void note_client(const Shard& shard, std::uint64_t client) {
    if (client != 0) proxied_[{&shard, client}] = 0;
  }
  // Clients' fences of original shards that wait for the fences of shards split off those.
  using Delayed = std::map<std::pair<const Shard*, std::uint64_t>, wire::Fence>;
  [[nodiscard]] Delayed& delayed() { return delayed_; }
  void forget_sender(std::uint64_t sender);
  void on_sender_back(std::uint64_t sender);

  [[nodiscard]] RegionReport report(Term term, NodeKey claimant) const;
  [[nodiscard]] std::size_t owned() const;
  // Why some shard cannot be reached at once; empty if all can. `internals`: for the simulator.
  [[nodiscard]] std::string unsettled(bool internals = false) const;
  void add_counters(std::map<std::string, std::uint64_t>& counters) const;
  // Takes over what a former incarnation counted.
  void count_on(const ShardTable& former);

 private:
  Type* search(std::string_view name);
  [[nodiscard]] core::RegionCounters region_counters() const;
  [[nodiscard]] std::string why_closed(const Type& type, ShardId id) const;

  DataContext& context_;
  Catalog& catalog_;
  Links& links_;
  std::deque<Type> types_;  // by TypeInfo::index; addresses are stable
  Type* last_type_ = nullptr;
  AllocationTable table_;
  Term highest_term_;
  Proxied proxied_;
  Delayed delayed_;
  core::RegionCounters former_;
};

}  // namespace shardbus::runtime

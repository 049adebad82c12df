// The entity types that a node knows: their settings, who hosts them here, and the shard of an id.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/hash.hpp"
#include "base/model/behaviour.hpp"
#include "base/model/partition.hpp"
#include "core/release/description_cache.hpp"
#include "runtime/catalog/expected_releases.hpp"
#include "runtime/catalog/type_releases.hpp"
#include "runtime/shared/context.hpp"
#include "shardbus/entity.hpp"

namespace shardbus::runtime {

struct TypeInfo {
  // None: the custom partitioner refuses the id, and `partition` says why.
  [[nodiscard]] std::optional<ShardId> find_shard(std::string_view id) const {
    if (indirect) [[unlikely]]
      return find_indirect_shard(id);
    return shardbus::shard_of(id, shard_count);
  }
  // For an id that `find_shard` has accepted.
  [[nodiscard]] ShardId shard_of(std::string_view id) const {
    return find_shard(id).value_or(ShardId{});
  }
  // Errors: invalid_argument.
  Result<ShardId> partition(std::string_view id) const;
  [[nodiscard]] bool hosted() const { return local || attached; }

  void set_map(PartitionMap next);
  [[nodiscard]] const PartitionMap& map() const { return map_; }
  [[nodiscard]] bool uses(ShardId shard) const { return has_shard(map_, shard_count, shard); }
  // The original shard that it was split off, or itself.
  [[nodiscard]] ShardId root_of(ShardId shard) const;
  // The original shard of an id that `find_shard` has accepted.
  [[nodiscard]] ShardId root_of(std::string_view id) const { return root_of(shard_of(id)); }
  // Those of a root.
  [[nodiscard]] const std::vector<Cut>& cuts_of(ShardId root) const;
  // How stores name the shard, and the way from ids to original shards.
  [[nodiscard]] std::uint32_t store_number(ShardId shard) const;
  [[nodiscard]] std::string layout() const;

  std::string name;
  std::uint32_t index = 0;
  std::uint32_t shard_count = 0;
  PlacementSettings placement{};                   // meaningful while it is hosted
  bool local = false;                              // hosted by this process
  bool attached = false;                           // hosted by workers of this node
  bool owned_elsewhere = false;                    // another node has some of its shards
  bool announced = false;                          // some member says that it hosts the type
  bool kept_for_tells = false;                     // nobody hosts it, but its shards stay here
  const CustomPartitioner* partitioner = nullptr;  // in the node's configuration
  bool indirect = false;                           // it has a partitioner or cuts
  bool splitting = false;                          // this node is changing its map
  Workforce workers;                               // of this node
  StoreContact contact;                            // likewise
  const TypeReleases* releases = nullptr;          // in the catalog; never null
  release::DescriptionPtr description;             // if it is `local`, and has one
  bool refused = false;  // that description conflicts with the stored releases

 private:
  [[nodiscard]] std::optional<ShardId> find_indirect_shard(std::string_view id) const;

  PartitionMap map_;
  std::map<ShardId, std::vector<Cut>> families_;  // by root
};

// What a node tells others of a type.
HostedType hosted_type(const EntityType& definition,
                       const std::vector<CustomPartitioner>& partitioners = {});
// Names what differs between two definitions of a type, apart from their code; empty: nothing.
std::string_view differing_option(const EntityType& first, const EntityType& second);

class Catalog {
 public:
  explicit Catalog(DataContext& context);

  // For a new name; addresses are stable. Null: too many types, or shards in all.
  TypeInfo* add(std::string_view name, std::uint32_t shard_count);
  // False: too many shards in all.
  bool resize(TypeInfo& type, std::uint32_t shard_count);
  [[nodiscard]] const TypeInfo* find(std::string_view name) const;
  [[nodiscard]] TypeInfo& at(std::uint32_t index) { return types_[index]; }
  [[nodiscard]] std::size_t size() const { return types_.size(); }
  // Counts the calls of `set_known_types`.
  [[nodiscard]] std::uint64_t news() const { return news_; }

  // Errors: config_mismatch, invalid_argument (hosted already). A type that this node may not run
  // does not become `local`; its messages are only routed.
  Errc host(TypeInfo& type, const HostedType& settings, const Behaviour& behaviour = {});
  // For a worker, after `mismatch` found nothing.
  void attach(TypeInfo& type, const HostedType& offered);
  // Tells the control plane what is hosted here.
  void announce();

  // Adds the persistence, and this node's store. Errors: invalid_argument (the node lacks a store).
  Result<HostedType> with_storage(HostedType type, const Behaviour& behaviour) const;
  // Whether some member hosts the type, with events.
  [[nodiscard]] bool stores_events(std::string_view type) const;
  // As the cluster hosts it; null if nobody does.
  [[nodiscard]] const HostedType* known(std::string_view type) const {
    return find_hosted(known_types_, type);
  }
  [[nodiscard]] bool hosted_elsewhere(std::string_view type) const;
  // Anywhere in the cluster.
  [[nodiscard]] bool is_durable(std::string_view type) const;

  // --- releases; ReleaseKeeper acts on the changes ---
  [[nodiscard]] const std::map<std::string, TypeReleases, std::less<>>& releases() const {
    return releases_;
  }
  TypeReleases& change_releases(const std::string& type) {
    release_news_.insert(type);
    return releases_[type];
  }
  // For what the node has read at its start. It refuses hosts, but is read again before any serves.
  void presume_releases(const std::string& type, TypeReleases::Stored stored);
  // Whether a release that does not run may only be reconnecting after the stop of its node.
  [[nodiscard]] bool expects_workers(const TypeInfo& type) const;
  // Whether a member that is leaving had a release which no other one runs.
  [[nodiscard]] bool leaver_has_other_release(const TypeInfo& type) const;
  // Returns whether that has changed anything.
  bool set_stored_releases(const std::string& type, TypeReleases::Stored stored);
  void begin_reading_releases(const std::string& type) { releases_[type].begin_read(); }
  void end_reading_releases(const std::string& type, bool succeeded) {
    if (releases_[type].end_read(succeeded)) release_news_.insert(type);
  }
  [[nodiscard]] bool has_release_news() const { return !release_news_.empty(); }
  std::set<std::string> take_release_news() {
    ++release_changes_;
    return std::exchange(release_news_, {});
  }
  // Counts the calls of that.
  [[nodiscard]] std::uint64_t release_changes() const { return release_changes_; }
  // After the hosts of this node have changed, and with them TypeInfo::workers.
  void note_hosts(TypeInfo& type, std::vector<release::DescriptionPtr> descriptions);
  // As release::description_of, but hosts that declare the same share the result.
  Result<release::DescriptionPtr> describe(const std::string& type,
                                           const Behaviour& behaviour) const {
    return descriptions_.get(type, behaviour);
  }
  // Errors: config_mismatch (it would lose stored data), invalid_argument (its description).
  [[nodiscard]] Status check_release(const std::string& type, const Behaviour& behaviour) const;
  [[nodiscard]] Status check_release(const std::string& type,
                                     const release::Description& description) const;
  // Logs what `check_release` lets pass because the type is not a defined one.
  void warn_of_conflict(const TypeInfo& type, const release::Description& description) const;
  // Whether no known release of the type has the method, and no deployment could explain that.
  [[nodiscard]] bool is_undeclared(std::string_view type, std::string_view method) const;
  [[nodiscard]] std::int64_t wall_ms() const {
    return context_.config.wall_clock().time_since_epoch() / milliseconds(1);
  }

  // Why a worker may not host the type as offered; empty if it may.
  [[nodiscard]] std::string mismatch(const HostedType& offered) const;
  // The first setting that differs from the known ones; empty if none does.
  [[nodiscard]] std::string differs(const HostedType& asked, const std::string& who) const;

  // What the cluster hosts. Returns the types whose workers attached earlier with other settings.
  struct Conflict {
    const TypeInfo* type = nullptr;
    std::string why;
  };
  std::vector<Conflict> set_known_types(std::vector<HostedType> types);

 private:
  [[nodiscard]] bool has_room(std::uint32_t shard_count) const {
    return types_.size() < wire::kTypesMax && shard_count <= wire::kShardsMax - shards_;
  }
  [[nodiscard]] Status check_sources(const std::string& type,
                                     const release::Description& description) const;
  void note_others(TypeInfo& type);
  void set_placement(TypeInfo& type, const PlacementSettings& settings);
  [[nodiscard]] bool may_run(const PlacementSettings& settings) const {
    return !context_.config.proxy && has_role(context_.config.traits, settings.role);
  }

  DataContext& context_;
  std::deque<TypeInfo> types_;
  std::uint32_t shards_ = 0;
  std::uint64_t news_ = 0, release_changes_ = 0;
  std::map<std::string, TypeReleases, std::less<>> releases_;
  std::map<std::string, ExpectedReleases> expected_;
  std::set<std::string> release_news_;
  std::vector<HostedType> known_types_;
  mutable release::DescriptionCache descriptions_;
};

}  // namespace shardbus::runtime

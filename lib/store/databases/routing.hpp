// Where this process believes each shard to be: the directory, corrected by what databases say.
#pragma once

#include <set>

#include "store/databases/away.hpp"
#include "store/databases/pools.hpp"

namespace shardbus::store::databases {

// Threads: safe from any. No call blocks.
class Routing : public std::enable_shared_from_this<Routing> {
 public:
  Routing(std::shared_ptr<Pools> pools, const DriverOptions& options)
      : pools_(std::move(pools)), cluster_(options.cluster), read_only_(options.read_only) {}

  [[nodiscard]] Pools& pools() const { return *pools_; }
  [[nodiscard]] const std::string& cluster() const { return cluster_; }

  // Reads the directory, and starts to open its databases.
  void refresh(Store::Done<bool> done);
  // Also tells the databases of unfinished moves that the announced owners reach them.
  void maintain();
  void announce(std::uint64_t owner);
  // Throws ResultError if this is another database of the cluster.
  void check_first(const Description& first) const;

  // Of the newest directory that this process has seen, which a failover may since have lost.
  [[nodiscard]] std::vector<Database> databases() const;
  [[nodiscard]] bool lists(const std::string& type) const;
  // 0 unless the type is listed.
  [[nodiscard]] std::uint32_t roots(const std::string& type) const;
  // See DirectoryRecord.
  [[nodiscard]] std::uint64_t older_tool_version() const;
  // The databases to which an unfinished move takes shards of the type.
  [[nodiscard]] std::set<std::uint32_t> move_targets(const std::string& type) const;
  // The key's shard decides if it has one.
  [[nodiscard]] std::uint32_t home(const EntityKey& key) const;
  // Gives databases that had these keys at some moment during the call.
  void locate(std::vector<EntityKey> keys, Store::Done<std::vector<std::uint32_t>> done,
              CallKind lane = CallKind::load);
  // See DatabaseSet.
  void follow(std::uint32_t database, std::vector<Fence> fences,
              Store::Done<std::vector<Relocation>> done);
  // Takes in what a database said, and drops the rows of shards that have arrived after all.
  void learn(std::uint32_t database, const std::string& type, Survey& found);

 private:
  struct Search;
  struct Place {
    std::uint32_t database = 0;
    std::uint64_t ticket = 0;  // of the cut-over that this process saw bring it there
  };

  void adopt(DirectoryRecord directory);
  void search(const std::shared_ptr<Search>& state);

  const std::shared_ptr<Pools> pools_;
  const std::string cluster_;
  const bool read_only_;
  std::atomic<bool> refreshing_{false};
  mutable std::mutex mutex_;
  DirectoryRecord directory_;
  std::map<std::string, std::vector<Place>> places_;  // by type and root
  std::vector<std::uint64_t> owners_;
};

}  // namespace shardbus::store::databases

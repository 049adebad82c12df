// The rows of one cluster, within one transaction.
#pragma once

#include "store/sqlite/file_indexes.hpp"

namespace shardbus::store::sqlite {

class Tables {
 public:
  struct Type {
    std::int64_t number = 0;  // 0: not stored
    std::string layout;
    bool layout_decided = false;
  };

  Tables(Connection& connection, const DriverOptions& options, Transaction::Mode mode)
      : db_(connection), options_(options), transaction_(connection, mode) {}

  void commit() { transaction_.commit(); }
  Type& type(const std::string& name);
  Type& ensure_type(const std::string& name);

  Lease acquire(const Owner& owner, const LeaseRequest& request);
  Outcome repartition(const Partition& next, const std::vector<std::uint32_t>& shards);
  // Of version 0 unless the family has one that is newer than `known`.
  Partition partition(const std::string& name, const std::string& layout, std::uint32_t root,
                      std::uint64_t known);
  Outcome check(const Fence& fence);
  std::vector<Outcome> apply(const Commit& commit);
  // Adds the entity's size to `bytes`.
  StoredEntity load(const EntityKey& key, bool with_view, std::size_t& bytes);

 private:
  Outcome apply_shard(const ShardCommit& shard);
  void write_entity(const Fence& fence, const EntityWrite& write, std::int64_t row);
  void write_view(std::int64_t of, const std::string& id, const std::string& view);
  void write_messages(const Fence& fence, const EntityWrite& write);

  Connection& db_;
  const DriverOptions& options_;
  Transaction transaction_;
  std::int64_t now_ms_ = unix_now_ms();
  std::map<std::string, Type> types_;
  std::map<std::int64_t, EntryWriter> entries_;  // by type
};

}  // namespace shardbus::store::sqlite

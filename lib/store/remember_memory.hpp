// Remembered ids that last as long as the object.
#pragma once

#include <map>
#include <mutex>
#include <set>

#include "shardbus/remember_store.hpp"

namespace shardbus {

class RememberedInMemory final : public RememberStore {
 public:
  Result<std::vector<RememberedId>> load(const std::string& type, std::uint32_t shard,
                                         std::uint32_t shard_count) override;
  Status write(const std::vector<RememberChange>& changes) override;

 private:
  std::mutex mutex_;  // nodes of one process may share the store
  std::map<std::string, std::map<std::uint64_t, std::set<std::string>>> ids_;  // by type and shard
};

}  // namespace shardbus

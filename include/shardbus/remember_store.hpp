// `RememberStore`: the ids of the entities that restart without a message.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "shardbus/options.hpp"

namespace shardbus {

struct RememberedId {
  std::uint32_t shard = 0;  // under which it is stored
  std::string id;
};

struct RememberChange {
  std::string type;
  std::uint32_t shard = 0;
  std::string id;
  bool remembered = true;  // false: forget it
};

// The ids of one cluster. Every node that hosts a remembered type must see the same ones.
//
// Threads: calls may block. Each node makes one at a time, on a thread of its own.
// Errors: any. The node reports them and repeats the call.
class SHARDBUS_EXPORT RememberStore {
 public:
  virtual ~RememberStore() = default;
  // The ids under every shard `s` with `s % shard_count == shard`, so that none is lost when the
  // cluster restarts with fewer shards.
  virtual Result<std::vector<RememberedId>> load(const std::string& type, std::uint32_t shard,
                                                 std::uint32_t shard_count) = 0;
  // Applies the changes in order. Repeating one has no effect.
  virtual Status write(const std::vector<RememberChange>& changes) = 0;
};

// Opens `options.url`. `log` may be empty. Errors: invalid_argument, store_unavailable,
// store_corrupt, version_mismatch.
SHARDBUS_EXPORT Result<std::shared_ptr<RememberStore>> open_remember_store(
    const RememberOptions& options, const std::string& cluster, LogSink log = {});

}  // namespace shardbus

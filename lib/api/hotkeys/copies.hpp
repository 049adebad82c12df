// The ids and shards of a split key's copies. All bindings compute the same ones:
// tests/vectors/copy_ids.json.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "shardbus/message.hpp"

namespace shardbus::detail {

struct Copies {
  std::shared_ptr<Messenger> via;
  std::optional<std::string> operation;  // that the entity's reference had; not part of `via`
  std::string type;
  std::vector<std::string> ids;
  std::vector<std::uint32_t> shards;
  mutable std::atomic<std::uint64_t> turn{0};  // of the next message for any one copy
};

// Fills `ids` and `shards`. Throws ResultError (invalid_argument), and what `shard_of_id` throws.
void choose_copies(Copies& into, const std::string& id, std::uint32_t count,
                   std::uint32_t shard_count,
                   const std::function<std::uint32_t(const std::string&)>& shard_of_id);

std::string_view original_of_copy(std::string_view id);

}  // namespace shardbus::detail

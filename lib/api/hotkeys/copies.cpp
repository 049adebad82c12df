#include "api/hotkeys/copies.hpp"

#include <algorithm>
#include <array>
#include <cstdio>

#include "base/hash.hpp"
#include "shardbus/split_key.hpp"
#include "wire/limits.hpp"

namespace shardbus::detail {
namespace {

// 64 copies in 64 shards need about 300.
constexpr std::uint32_t kCandidatesMax = 4096;

// "{HHHHHHHH."
std::string copy_tag_start(std::string_view id) {
  std::array<char, 11> text{};
  std::snprintf(text.data(), text.size(), "{%08x.", static_cast<std::uint32_t>(fnv1a64(id)));
  return text.data();
}

[[noreturn]] void refuse_split(std::string text) {
  throw ResultError({Errc::invalid_argument, std::move(text)});
}

void check_copy_length(const std::string& copy, const std::string& id) {
  if (copy.size() <= wire::kEntityIdBytesMax) return;
  refuse_split("the id has " + std::to_string(id.size()) +
               " bytes, and that of a copy would have " + std::to_string(copy.size()) +
               "; allowed: 256. Use a shorter id");
}

}  // namespace

void choose_copies(Copies& into, const std::string& id, std::uint32_t count,
                   std::uint32_t shard_count,
                   const std::function<std::uint32_t(const std::string&)>& shard_of_id) {
  if (count == 0 || count > std::min(kSplitCopiesMax, shard_count)) {
    refuse_split("copies is " + std::to_string(count) + "; allowed: 1 to 64, and at most the " +
                 std::to_string(shard_count) + " shards of the type");
  }
  const std::string start = copy_tag_start(id);
  for (std::uint32_t salt = 0; into.ids.size() < count; ++salt) {
    if (salt > kCandidatesMax) {
      refuse_split("the type's partitioner puts 4096 candidate ids into only " +
                   std::to_string(into.ids.size()) + " shards; use that many copies, or let it " +
                   "hash the {tag} that begins an id");
    }
    std::string copy = id;
    if (salt > 0) copy.insert(0, start + std::to_string(salt) + "}");
    check_copy_length(copy, id);
    const std::uint32_t shard = shard_of_id(copy);
    if (std::ranges::find(into.shards, shard) != into.shards.end()) continue;
    into.ids.push_back(std::move(copy));
    into.shards.push_back(shard);
  }
}

std::string_view original_of_copy(std::string_view id) {
  constexpr std::size_t kSaltAt = 10;
  const std::size_t close = id.find_first_not_of("0123456789", kSaltAt);
  if (close == std::string_view::npos || close == kSaltAt || id[close] != '}' || id[kSaltAt] == '0')
    return id;
  const std::string_view original = id.substr(close + 1);
  return id.starts_with(copy_tag_start(original)) ? original : id;
}

}  // namespace shardbus::detail

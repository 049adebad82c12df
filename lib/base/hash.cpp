#include "base/hash.hpp"

#include <array>

#include "base/load_word.hpp"

namespace shardbus {
namespace {

std::uint64_t add_four(std::uint64_t hash, const char* at) noexcept {
  return fnv1a64_add(fnv1a64_add(fnv1a64_add(fnv1a64_add(hash, at[0]), at[1]), at[2]), at[3]);
}

// Not 0 if one of eight bytes is `{`: that one becomes zero, and only a zero byte has its highest
// bit clear and set once one is taken from it.
std::uint64_t braces_of(const char* eight) noexcept {
  constexpr std::uint64_t kOnes = 0x0101010101010101;
  const std::uint64_t word = load_word<std::uint64_t>(eight) ^ (kOnes * '{');
  return (word - kOnes) & ~word & (kOnes << 7);
}

ShardId shard_of_hash(std::uint64_t hash, std::uint32_t shard_count) noexcept {
  const bool power_of_two = (shard_count & (shard_count - 1)) == 0;
  return ShardId{static_cast<std::uint32_t>(power_of_two ? hash & (shard_count - 1)  // no division
                                                         : hash % shard_count)};
}

// These two are kept out of their caller, which would have to make room for them each time.
[[gnu::noinline]] ShardId shard_of_tag(std::string_view id, std::uint32_t shard_count) noexcept {
  return shard_of_hash(fnv1a64(hash_tag(id)), shard_count);
}

[[gnu::noinline]] ShardId shard_of_short(std::string_view id, std::uint32_t shard_count) noexcept {
  std::uint64_t hash = kFnvStart;
  for (const char byte : id) {
    if (byte == '{') return shard_of_tag(id, shard_count);
    hash = fnv1a64_add(hash, byte);
  }
  return shard_of_hash(hash, shard_count);
}

}  // namespace

// Every message asks this, some twice. A byte has to wait for the hash of the one before it, and
// the search for a tag goes on beside that.
[[gnu::noinline]] ShardId shard_of(std::string_view id, std::uint32_t shard_count) noexcept {
  if (id.size() < 8) return shard_of_short(id, shard_count);
  std::uint64_t hash = kFnvStart;
  const char* at = id.data();
  const char* const end = at + id.size();
  if (braces_of(end - 8) != 0) return shard_of_tag(id, shard_count);
  do {
    if (braces_of(at) != 0) return shard_of_tag(id, shard_count);
    hash = add_four(add_four(hash, at), at + 4);
    at += 8;
  } while (end - at >= 8);
  for (; at != end; ++at) hash = fnv1a64_add(hash, *at);
  return shard_of_hash(hash, shard_count);
}

NodeKey node_key(std::string_view name, std::uint64_t incarnation) noexcept {
  std::array<char, 9> tail{};
  for (unsigned i = 0; i < 8; ++i) tail[i + 1] = static_cast<char>(incarnation >> (8 * i));
  const std::uint64_t hash = fnv1a64({tail.data(), tail.size()}, fnv1a64(name)) & kMaxWireInteger;
  return NodeKey{hash == 0 ? 1 : hash};
}

}  // namespace shardbus

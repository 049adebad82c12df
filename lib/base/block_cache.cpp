// Waiting handlers start and end by the thousand, which overflows malloc's own per-thread cache.
#include "base/block_cache.hpp"

#include <algorithm>
#include <array>
#include <new>
#include <utility>

namespace shardbus::detail {

namespace {

constexpr std::size_t kBlockStep = 32;
constexpr std::size_t kBlockClasses = 33;
#ifdef __SANITIZE_ADDRESS__
constexpr std::size_t kCachedBytesMax = 0;  // reuse would hide errors
#else
constexpr std::size_t kCachedBytesMax = std::size_t{4} << 20;
#endif

struct FreeBlock {
  FreeBlock* next;
};
struct BlockCache {
  std::array<FreeBlock*, kBlockClasses> free{};
  std::size_t room = kCachedBytesMax;
};

// A plain pointer, because static objects may still free blocks after the thread's own have ended.
[[gnu::tls_model("initial-exec")]] thread_local BlockCache* block_cache = nullptr;

struct BlockCacheOwner {
  BlockCacheOwner() { block_cache = new BlockCache; }
  BlockCacheOwner(const BlockCacheOwner&) = delete;
  BlockCacheOwner& operator=(const BlockCacheOwner&) = delete;
  ~BlockCacheOwner() {
    for (FreeBlock* block : block_cache->free) {
      while (block != nullptr) ::operator delete(std::exchange(block, block->next));
    }
    delete std::exchange(block_cache, nullptr);
  }
};

std::size_t block_class(std::size_t bytes) {
  return (std::max<std::size_t>(bytes, 1) + kBlockStep - 1) / kBlockStep;
}

}  // namespace

void* take_block(std::size_t bytes) {
  const std::size_t index = block_class(bytes);
  if (block_cache == nullptr) {
    thread_local BlockCacheOwner owner;
  } else if (index < kBlockClasses && block_cache->free[index] != nullptr) {
    block_cache->room += index * kBlockStep;
    return std::exchange(block_cache->free[index], block_cache->free[index]->next);
  }
  return ::operator new(index* kBlockStep);
}

void give_block(void* block, std::size_t bytes) noexcept {
  const std::size_t index = block_class(bytes);
  if (block_cache == nullptr || index >= kBlockClasses || block_cache->room < index * kBlockStep) {
    return ::operator delete(block);
  }
  block_cache->room -= index * kBlockStep;
  block_cache->free[index] = new (block) FreeBlock{block_cache->free[index]};
}

}  // namespace shardbus::detail

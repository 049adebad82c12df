// An allocator over the per-thread cache that also holds coroutine frames.
#pragma once

#include <cstddef>
#include <list>

#include "shardbus/task.hpp"

namespace shardbus {

template <class T>
struct CachedAllocator {
  using value_type = T;

  CachedAllocator() = default;
  template <class U>
  CachedAllocator(const CachedAllocator<U>& /*other*/) {}

  // NOLINTBEGIN(bugprone-sizeof-expression): the buckets of a hash table are pointers
  T* allocate(std::size_t count) { return static_cast<T*>(detail::take_block(count * sizeof(T))); }
  void deallocate(T* block, std::size_t count) { detail::give_block(block, count * sizeof(T)); }
  // NOLINTEND(bugprone-sizeof-expression)
  bool operator==(const CachedAllocator&) const = default;
};

template <class T>
using CachedList = std::list<T, CachedAllocator<T>>;

}  // namespace shardbus

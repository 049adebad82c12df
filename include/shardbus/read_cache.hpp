// `ReadCache`: keeps replies to reads for a while, and lets concurrent reads share one ask.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "shardbus/entity_ref.hpp"

namespace shardbus {

namespace detail {
class SharedReads;
}

struct ReadCacheOptions {
  // How long a reply is served after it arrived, up to a day; 0: single-flight only. A value is at
  // most this old, plus the duration of the ask that fetched it.
  milliseconds ttl{1000};
  // Beyond either, the least recently used replies go. Bytes count requests and replies.
  std::size_t max_entries = 10'000;
  std::size_t max_bytes = std::size_t{64} << 20;
  // Reads that wait for a reply. More, or more than 64 MiB of their requests: overloaded.
  std::size_t max_waiters = 65'536;
  // Least timeout of a shared ask, up to a day, so that it outlasts an impatient first caller.
  milliseconds shared_timeout = kDefaultAskTimeout;
  // Each entry is kept up to date by a watch instead of expiring, so `ttl` does not apply. The
  // methods must be read-only. An entry is dropped when its watch fails or loses its connection.
  bool watch = false;
};

struct ReadCacheStats {
  std::uint64_t hits = 0;    // reads answered from the cache
  std::uint64_t shared = 0;  // reads that joined an ask in flight
  std::uint64_t asks = 0;    // asks sent
  std::size_t entries = 0;   // held now, including expired ones that nothing has displaced yet
  std::size_t bytes = 0;
};

// Replies are keyed by type, id, method and payload, so use one cache per cluster. It is filled on
// a miss, refreshed only by the option `watch`, and keeps no errors.
//
// Ownership: copies share one cache, which lives as long as a reference or an ask uses it.
// Threads: any.
class SHARDBUS_EXPORT ReadCache {
 public:
  // Throws std::invalid_argument, naming the option and its range.
  explicit ReadCache(const ReadCacheOptions& options = {});
  // Shares asks in flight, and keeps nothing.
  [[nodiscard]] static ReadCache single_flight() { return ReadCache({.ttl = milliseconds(0)}); }

  // The same address, with asks of the methods in `reads` going through the cache. Each keeps its
  // own timeout. An ask with a given operation id is always sent. Any other method counts as a
  // write and invalidates the entity, so a later read sees it.
  // Throws std::invalid_argument if `reads` is empty.
  [[nodiscard]] EntityRef wrap(const EntityRef& entity, std::vector<std::string> reads) const;

  // Forgets the entity's replies. Asks in flight still answer their callers, but are neither joined
  // nor kept.
  void invalidate(const EntityRef& entity) const;
  // The same for all entities.
  void clear() const;
  [[nodiscard]] ReadCacheStats stats() const;

 private:
  std::shared_ptr<detail::SharedReads> reads_;
};

}  // namespace shardbus

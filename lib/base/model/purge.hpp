// What the node and its store need for a purge (lib/docs/database/purge.md).
#pragma once

#include "shardbus/store.hpp"

namespace shardbus {

// The node that takes an operator's `purge` sends this on to the entity.
inline constexpr std::string_view kPurgeMethod = "$purge";
inline constexpr const char* kReplyPurged = "the operation has run, and its reply was purged";

struct Scrub {
  store::EntityKey entity;
  std::uint64_t revision = 0;  // at which it was erased; rows from before are outdated copies
};

struct Scrubbed {
  std::uint64_t replies = 0;
  std::uint64_t dead_letters = 0;
};

// A second base of the built-in stores. Threads and callbacks are as for the Store.
class EntityScrubber {
 public:
  virtual ~EntityScrubber() = default;
  // Replaces the entity's stored replies by `reply_evicted`, and removes the dead letters from and
  // to it, in all databases. It may be repeated after any error.
  virtual void scrub(Scrub what, Store::Done<Scrubbed> done) = 0;
};

}  // namespace shardbus

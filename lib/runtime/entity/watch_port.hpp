// What the entity runtime tells the owner's side of watches.
#pragma once

#include "wire/envelope.hpp"

namespace shardbus::runtime {

struct EntityShard;

// No call runs a handler.
class WatchPort {
 public:
  enum class Event : std::uint8_t { read, wrote, stopped, wrote_while_stopping };

  virtual ~WatchPort() = default;
  // Another node, or this one, waits for the next value. Sets EntityShard::watched.
  virtual void on_ask(EntityShard& shard, const wire::Message& ask) = 0;
  virtual void on_event(EntityShard& shard, std::string_view id, Event event) = 0;
  // From now on, the shard's entities may change elsewhere.
  virtual void on_lost(EntityShard& shard) = 0;
};

}  // namespace shardbus::runtime

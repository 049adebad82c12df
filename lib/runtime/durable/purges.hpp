// Erases an entity with all that still holds its data (lib/docs/database/purge.md).
#pragma once

#include "runtime/durable/store_link.hpp"
#include "runtime/durable/turn_recorder.hpp"
#include "runtime/entity/entity_runtime.hpp"
#include "runtime/net/links.hpp"

namespace shardbus::runtime {

// Guarantees that the caller gets a result only when the erasure is committed and the store has
// been scrubbed. A purge that fails in between can be repeated.
class Purges {
 public:
  Purges(EntityRuntime& entities, Links& links, StoreLink& link, DurableTable& table,
         TurnRecorder& recorder)
      : entities_(entities), links_(links), link_(link), table_(table), recorder_(recorder) {}

  // See DurablePort::purge.
  Status start(Record& record, const ReplyAddress& caller);

 private:
  struct Purge {
    ReplyAddress caller;
    DurableShard* shard = nullptr;
    Scrub what;
    bool had_state = false;
  };

  void scrub_first();
  void finish(const Purge& purge, const Result<Scrubbed>& result);

  EntityRuntime& entities_;
  Links& links_;
  StoreLink& link_;
  DurableTable& table_;
  TurnRecorder& recorder_;
  EntityScrubber* const scrubber_ = dynamic_cast<EntityScrubber*>(&link_.store());
  std::deque<Purge> waiting_;  // the store works on the first, and keeps its other connections
  std::size_t open_ = 0;
};

}  // namespace shardbus::runtime

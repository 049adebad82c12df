// The owner's side of watches: reads a watched entity again after it may have changed.
#pragma once

#include "runtime/watch/feed_table.hpp"

namespace shardbus::runtime {

// Each read is an ordinary ask, so its reply leaves the shard's output queue only after the writes
// before it are committed. Between changes the entity gets no message, and so may be passivated.
class WatchedEntities final : public FeedTable, public WatchPort {
 public:
  using FeedTable::FeedTable;

  void on_ask(EntityShard& shard, const wire::Message& ask) override;
  void on_event(EntityShard& shard, std::string_view id, Event event) override;
  void on_lost(EntityShard& shard) override;

 private:
  struct Watched : Entry {
    using Entry::Entry;
    bool changed = false;    // since the last read began
    bool stopped = false;    // likewise; the next activation may have another state, or other code
    bool restarted = false;  // to read what its deactivation wrote, and not written since
  };

  std::shared_ptr<Entry> make_entry(const Key& key, core::Feed feed) override {
    return std::make_shared<Watched>(key, std::move(feed));
  }
  void advance(Entry& entry) override;
};

}  // namespace shardbus::runtime

// The watchers that are connected to this node, or run in its process.
#pragma once

#include "runtime/watch/feed_table.hpp"

namespace shardbus::runtime {

// All watchers of one read share one ask to the entity's owner, so the owner sends each value once
// per node. That ask is routed like any other, and so follows moves, splits and failovers.
class WatchHub final : public FeedTable {
 public:
  using FeedTable::FeedTable;

  // Asks to the type `$watch`.
  void on_ask(const FrontSession& session, const wire::Message& ask);
  void on_ask(std::uint64_t slot, const wire::Message& ask);
  void withdraw(const FrontSession& session, std::string_view correlation, std::string_view id);
  // Has the watchers of all sessions ask again: under new access rules, or at another node.
  void wake_sessions();
  void wake(const std::set<std::uint64_t>& sessions);

 private:
  struct Relayed : Entry {
    using Entry::Entry;
    WatchCursor at_owner;
    std::uint64_t read = 0;
    bool asking = false;
  };

  std::shared_ptr<Entry> make_entry(const Key& key, core::Feed feed) override {
    return std::make_shared<Relayed>(key, std::move(feed));
  }
  void advance(Entry& entry) override;
  void on_reply(Relayed& entry, std::string_view payload);
};

}  // namespace shardbus::runtime

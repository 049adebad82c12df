// The watchers that are connected to this node, or run in its process.
#pragma once

#include "runtime/watch/event_relay.hpp"
#include "runtime/watch/feed_table.hpp"

namespace shardbus::runtime {

// All watchers of one read share one ask to the entity's owner, so the owner sends each value once
// per node. That ask is routed like any other, and so follows moves, splits and failovers.
class WatchHub final : public FeedTable {
 public:
  WatchHub(DataContext& context, const RoutingParts& parts, Router& router)
      : FeedTable(context, parts, router), events_(context, parts, router) {}

  // Asks to the type `$watch`. Those for events go to an EventRelay.
  void on_ask(const FrontSession& session, const wire::Message& ask);
  void on_ask(std::uint64_t slot, const wire::Message& ask);
  void withdraw(const FrontSession& session, std::string_view correlation, std::string_view id);
  // Has the watchers of all sessions ask again: under new access rules, or at another node.
  void wake_sessions();
  void wake(const std::set<std::uint64_t>& sessions);
  void close() override;
  [[nodiscard]] std::size_t followers() const { return events_.waiters(); }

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
  void take(const wire::Message& ask, Waiter waiter);
  void wake_if(const core::Feed::Filter& filter);

  EventRelay events_;
};

}  // namespace shardbus::runtime

// The readers of events that are connected to this node, or run in its process.
#pragma once

#include "runtime/watch/waiting_callers.hpp"
#include "wire/events_codec.hpp"

namespace shardbus::runtime {

// Passes each ask on to the entity's owner, and keeps no events. The followers that wait at one
// position share an ask, so the owner sends each new event about once per node.
class EventRelay {
 public:
  using Waiter = WaitingCallers::Waiter;
  static constexpr std::size_t kWaitersMax = 262144;

  EventRelay(DataContext& context, const RoutingParts& parts, Router& router)
      : context_(context), callers_(context, parts), asks_(parts.asks), router_(router) {}

  // `watch` is the payload of `ask`.
  void add(const wire::Message& ask, const wire::WatchRequest& watch, const Waiter& waiter);
  void withdraw(std::string_view id, const core::Feed::Name& name);
  // Has these ask again. The filter must take only the waiters of sessions.
  void dismiss(const core::Feed::Filter& filter);
  void close();
  [[nodiscard]] std::size_t waiters() const { return waiters_; }

 private:
  struct Key {
    std::string id, request{};
    std::uint64_t serial = 0;  // 0: it may be shared
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct Group {
    wire::EventsRequest request;
    std::vector<Waiter> waiters{};
  };

  [[nodiscard]] Status objection(bool needs_ask) const;
  void on_reply(const Key& key, const ReplyView& reply);

  DataContext& context_;
  WaitingCallers callers_;
  AskTable& asks_;
  Router& router_;
  std::map<Key, Group> groups_;  // one for each open ask to an owner
  std::size_t waiters_ = 0;
  std::uint64_t serials_ = 0;
};

}  // namespace shardbus::runtime

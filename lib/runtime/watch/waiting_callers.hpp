// The way back to those whose asks wait at this node without holding credit.
#pragma once

#include "core/watch/feed.hpp"
#include "runtime/routing/router.hpp"

namespace shardbus::runtime {

class WaitingCallers {
 public:
  // Its name is a session and a correlation if it has no slot. Otherwise it begins with a node.
  using Waiter = core::Feed::Waiter;

  WaitingCallers(DataContext& context, const RoutingParts& parts)
      : context_(context), sessions_(parts.sessions), asks_(parts.asks) {}

  [[nodiscard]] bool is_there(const Waiter& waiter) {
    if (waiter.slot == 0) return sessions_.find(waiter.name.first) != nullptr;
    return waiter.name.first != context_.self().value || asks_.slots().find(waiter.slot) != nullptr;
  }
  // For a value. An answer without one is always small enough.
  [[nodiscard]] bool has_room(const Waiter& waiter) {
    const FrontSession* const session =
        waiter.slot == 0 ? sessions_.find(waiter.name.first) : nullptr;
    return session == nullptr || !session->backed_up();
  }
  void answer(const Waiter& waiter, const ReplyView& reply) {
    if (!is_there(waiter)) return;
    // The asks of this process end with the node. Their retries would only delay that.
    if (closed_ && waiter.slot != 0 && waiter.name.first == context_.self().value) return;
    if (waiter.slot != 0) return asks_.answer(NodeKey{waiter.name.first}, waiter.slot, reply);
    FrontSession& session = *sessions_.find(waiter.name.first);
    (void)sessions_.begin(session);
    wire::encode(session.batch, wire::Reply{{waiter.name.second, kNoNode, 0},
                                            static_cast<std::uint16_t>(reply.error),
                                            reply.text,
                                            reply.payload});
    sessions_.commit(session);
  }
  // `served`: the entity has answered before, and may do so again once its deployment is repaired.
  void fail(const Waiter& waiter, const ReplyView& why, bool served) {
    const bool unhosted = why.error == Errc::no_such_type || why.error == Errc::recovery_failed;
    const bool passes = why.error == Errc::stopped || (unhosted && served);
    answer(waiter, {passes ? Errc::not_ready : why.error, why.text, why.payload});
  }
  // The node stops.
  void close() { closed_ = true; }
  [[nodiscard]] bool closed() const { return closed_; }

 private:
  DataContext& context_;
  Sessions& sessions_;
  AskTable& asks_;
  bool closed_ = false;
};

}  // namespace shardbus::runtime

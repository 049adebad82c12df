// The form of an ask that a stop token can end.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/delay.hpp"
#include "base/model/changes.hpp"
#include "transport/inbox.hpp"
#include "transport/now.hpp"

namespace shardbus::transport {

// Within a pass of `passes`, asks through `plane()`. It later cancels that ask only while it is
// open, so never on a plane that has been replaced. False: the inbox is full, and `done` is unused.
template <class Passes, class Plane>
bool ask_cancellably(Passes& passes, Plane plane, const Outgoing& message, milliseconds timeout,
                     ReplyCallback& done) {
  struct Open {
    std::string type, id;
    std::uint64_t slot = 0;
    std::optional<std::stop_callback<UniqueFunction<void()>>> watch;
  };
  if (passes.inbox_crowded()) return false;
  auto start = [&passes, plane, owned = owned_message(message), from_entity = message.from_entity,
                stop = *message.stop, deadline = now() + timeout,
                done = std::move(done)](auto&&...) mutable {
    const auto open = std::make_shared<Open>();
    Outgoing sent = view_of(owned);
    sent.from_entity = from_entity;
    const auto left = std::chrono::ceil<milliseconds>(deadline - now());
    if (stop.stop_requested() || left.count() <= 0)
      sent = {kDelayType, "", "unsent", {}};  // reaches no entity
    open->type = sent.type;
    open->id = sent.id;
    open->slot = plane().ask(
        sent, std::max(left, milliseconds(1)),
        [open, done = std::move(done)](const ReplyView& reply) mutable { done(reply); });
    open->watch.emplace(stop, [&passes, plane, weak = std::weak_ptr(open)] {
      passes.post([plane, weak] {
        if (const auto ask = weak.lock()) plane().cancel(ask->slot, ask->type, ask->id);
      });
    });
  };
  if (!passes.try_run(std::ref(start))) passes.post(std::move(start), message.payload.size());
  return true;
}

}  // namespace shardbus::transport

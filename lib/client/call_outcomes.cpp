#include "client/call_outcomes.hpp"

#include "core/delivery/refusals.hpp"
#include "wire/error_codec.hpp"

namespace shardbus::client {

void CallOutcomes::sent_to(std::uint64_t slot, NodeKey node) {
  if (Asks::Ask* ask = asks_.find(slot)) ask->target = node;
}

// What was held goes out: from here on the node that gets it keeps the deadline.
void CallOutcomes::wait_for_node(std::uint64_t slot) {
  if (const Asks::Ask* ask = asks_.find(slot)) asks_.wait_until(slot, ask->deadline + kGrace);
}

void CallOutcomes::on_reply(const wire::Envelope& envelope) {
  const wire::Reply& reply = envelope.reply;
  const std::uint64_t slot = slot_of(reply.correlation.opaque);
  Asks::Ask* const ask = asks_.find(slot);
  if (ask == nullptr) {
    if (!reply.correlation.none() || Errc{reply.code} != Errc::not_authorised) return;
    denials_ = {denials_.tells + 1, std::string(reply.text)};
    return port_.log(LogLevel::warn, "delivery.tell_dropped",
                     "reason=not_authorised text=" + denials_.why);
  }
  ReplyCallback callback = std::move(ask->origin.callback);
  asks_.drop(slot);
  if (reply.code == 0) return callbacks_.run(std::move(callback), {Errc::ok, {}, reply.payload});
  callbacks_.run(std::move(callback), ReplyView::of(wire::decode_error(envelope)));
}

// The one way out for what cannot be sent: an ask hears it, a tell is counted and logged.
void CallOutcomes::refuse(std::uint64_t slot, Errc code, std::string_view type) {
  if (slot == 0) return report_tell(code, type);
  if (auto refused = asks_.close(slot)) {
    callbacks_.run(std::move(refused->origin.callback), {code, reason_of(code, type), {}});
  }
}

std::string_view CallOutcomes::reason_of(Errc code, std::string_view type) const {
  return code == Errc::not_authorised ? sessions_.lockout() : core::reason_of(code, type);
}

void CallOutcomes::report_tell(Errc outcome, std::string_view type, std::uint64_t tells) {
  if (outcome == Errc::ok) return;
  tells_dropped_ += tells;
  port_.log(LogLevel::warn, "delivery.tell_dropped",
            "reason=" + std::string(error_info(outcome).name) + " type=" + std::string(type) +
                " number=" + std::to_string(tells) +
                " dropped_in_all=" + std::to_string(tells_dropped_));
}

void CallOutcomes::fail_target(NodeKey node, Errc code, std::string_view text) {
  asks_.close_if([node](const Asks::Ask& ask) { return ask.target == node; },
                 [&](Asks::Ask&& ask) {
                   callbacks_.run(std::move(ask.origin.callback), {code, text, {}});
                 });
}

void CallOutcomes::expire(Time now) {
  asks_.expire(now, [this](Asks::Ask&& ask) {
    const bool sent = ask.target != kNoNode;
    callbacks_.run(std::move(ask.origin.callback), {sent ? Errc::timeout : Errc::expired, {}, {}});
  });
}

void CallOutcomes::stop(std::string_view text) {
  asks_.close_if([](const Asks::Ask&) { return true; },
                 [&](Asks::Ask&& ask) {
                   const bool sent = ask.target != kNoNode;
                   callbacks_.run(std::move(ask.origin.callback),
                                  {sent ? Errc::unknown_outcome : Errc::stopped, text, {}});
                 });
  callbacks_.run_deferred(SIZE_MAX);
}

}  // namespace shardbus::client

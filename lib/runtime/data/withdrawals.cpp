#include "runtime/data/withdrawals.hpp"

#include "base/raised.hpp"
#include "wire/outgoing.hpp"
#include "wire/enqueue_codec.hpp"

namespace shardbus::runtime {

bool Withdrawals::note(FrontSession& session, const wire::Envelope& withdraw) {
  wire::Withdraw ask;
  if (wire::decode(withdraw, ask) != Errc::ok) return false;
  if (ask.type == wire::kWatch) watchers_.withdraw(session, ask.correlation.opaque, ask.id);
  session.uncommitted.erase(std::string(ask.correlation.opaque));
  of_sessions_[session.number].emplace(ask.correlation.opaque, Target{ask.type, ask.id});
  if (++noted_ == wire::kCancelledSlotsMax) flush_all();
  return true;
}

void Withdrawals::cancel(std::uint64_t slot, std::string_view type, std::string_view id) {
  end(slot, Target{type, id});
  if (++noted_ == wire::kCancelledSlotsMax) flush_all();
}

void Withdrawals::end(std::uint64_t slot, const Target& target) {
  auto ask = asks_.slots().close(slot);
  if (!ask) return;
  if (ask->target != kNoNode) sent_[target].push_back(slot);
  asks_.fail(std::move(*ask), Errc::cancelled, {});
}

void Withdrawals::drop_deferred(FrontSession& session, const ByCorrelation& asks) {
  session.deferred.remove_if([&](const FrontSession::Deferred& one) {
    const wire::Envelope envelope = wire::own_envelope(one.envelope);
    if (envelope.kind != wire::Kind::ask || !asks.contains(envelope.correlation.opaque))
      return false;
    sessions_.send_error(session, envelope.correlation, Errc::cancelled, {});
    session.deferred_bytes -= one.envelope.size();
    return true;
  });
}

void Withdrawals::flush_all() {
  noted_ = 0;
  const auto wanted = std::exchange(of_sessions_, {});
  for (const auto& [number, asks] : wanted) {
    if (FrontSession* const session = sessions_.find(number)) drop_deferred(*session, asks);
  }
  const auto is_wanted = [&](const Asks::Ask& ask) {
    const auto session = wanted.find(ask.origin.session);
    return session != wanted.end() && session->second.contains(ask.origin.opaque);
  };
  for (const std::uint64_t slot :
       wanted.empty() ? std::vector<std::uint64_t>() : asks_.slots().find_all(is_wanted)) {
    const AskOrigin& origin = asks_.slots().at(slot).origin;
    end(slot, wanted.at(origin.session).at(origin.opaque));
  }
  // An older owner would hand the message to the entity.
  if (context_.has_older_member()) sent_.clear();
  const Raised accepted(context_.accepted);  // it may be what empties a full mailbox
  for (auto& [target, slots] : std::exchange(sent_, {})) {
    std::string payload;
    wire::encode(payload, wire::CancelledAsks{context_.self(), std::move(slots)});
    wire::Message tell = wire::message_of(
        {target.first, target.second, wire::kCancelMethod, payload}, wire::Kind::tell);
    (void)(tell.type == wire::kEnqueue ? router_.submit_to_queue(tell, 0, kNever) : router_.submit_tell(tell));
  }
}

}  // namespace shardbus::runtime

#include "client/client_plane.hpp"

#include <algorithm>
#include <utility>

#include "core/delivery/refusals.hpp"
#include "wire/outgoing.hpp"

namespace shardbus::client {
namespace {

// Callbacks that a pass may add to itself: those that ask again at once, whatever they hear, leave
// room for the answers that they wait for.
constexpr std::size_t kPassBudget = 4096;
constexpr Duration kTick = std::chrono::milliseconds(5);
constexpr std::string_view kStopped = "the client stopped";

}  // namespace

ClientPlane::ClientPlane(PlaneSettings settings, ClientPort& port)
    : settings_(std::move(settings)),
      random_(settings_.seed),
      sessions_({settings_.cluster, (random_.next() & kMaxWireInteger) | 1U, settings_.smart,
                 settings_.addresses.size()},
                port, *this),
      outcomes_(port, sessions_, settings_.pending_asks) {}

void ClientPlane::begin(Time now) {
  now_ = now;
  sessions_.begin(now);
}

void ClientPlane::end() {
  outcomes_.callbacks().run_deferred(kPassBudget);
  if (now_ >= next_tick_) {
    next_tick_ = now_ + kTick;
    outcomes_.expire(now_);
    routes_.check_fences();
    router_.tick();
    sessions_.tick();
    outcomes_.callbacks().run_deferred(kPassBudget);
  }
  sessions_.flush();
}

Time ClientPlane::next_deadline() {
  if (outcomes_.callbacks().has_deferred()) return now_;
  const Time next = std::min(
      {outcomes_.asks().next_deadline(now_), sessions_.next_deadline(), routes_.next_deadline()});
  return std::min(sessions_.next_flush(), next == kNever ? kNever : std::max(next, next_tick_));
}

bool ClientPlane::usable() const {
  return sessions_.any() != kNoNode && knows_ways();
}

Errc ClientPlane::tell(const Outgoing& out) {
  if (stopped_) return Errc::stopped;
  if (!outcomes_.callbacks().running()) sessions_.hurry();
  wire::Message message = wire::message_of(out, wire::Kind::tell, wire::kFlagGreeted);
  return router_.submit(message, 0, sessions_.recent() + ClientRouter::kTellPatience);
}

bool ClientPlane::take_tell(const Outgoing& message) {
  Errc outcome = tell(message);
  const bool room = outcome != Errc::overloaded;
  if (!room || outcome == Errc::not_authorised)
    outcome = router_.accept([&] { return tell(message); });
  outcomes_.report_tell(outcome, message.type);
  return room;
}

std::uint64_t ClientPlane::ask(const Outgoing& out, milliseconds timeout, ReplyCallback&& done) {
  if (stopped_ || outcomes_.asks().full()) {
    outcomes_.callbacks().run(std::move(done),
                              stopped_ ? ReplyView{Errc::stopped, kStopped, {}}
                                       : ReplyView{Errc::overloaded, core::kAsksFull, {}});
    return 0;
  }
  if (!outcomes_.callbacks().running()) sessions_.hurry();
  const Time deadline = sessions_.recent() + timeout;
  const auto [slot, opened] =
      outcomes_.asks().open(kNoNode, deadline, deadline + CallOutcomes::kGrace);
  opened.origin.callback = std::move(done);
  const SlotText correlation(slot);
  wire::Message message = wire::message_of(out, wire::Kind::ask, wire::kFlagGreeted,
                                           static_cast<std::uint32_t>(timeout.count()));
  message.correlation.opaque = correlation.view();
  const Errc outcome = router_.submit(message, slot, deadline);
  if (outcome != Errc::ok) outcomes_.refuse(slot, outcome, out.type);
  return slot;
}

void ClientPlane::ask_until(const Outgoing& out, Time deadline, ReplyCallback&& done) {
  const auto left = std::chrono::ceil<milliseconds>(deadline - sessions_.recent());
  if (left.count() < 0) return outcomes_.callbacks().run(std::move(done), {Errc::expired, {}, {}});
  (void)ask(out, std::clamp(left, milliseconds(1), milliseconds(wire::kTimeLeftMsMax)),
            std::move(done));
}

void ClientPlane::cancel(std::uint64_t slot, std::string_view type, std::string_view id) {
  auto ask = outcomes_.asks().close(slot);
  if (!ask) return;
  sessions_.withdraw(ask->target, {{SlotText(slot).view(), kNoNode, 0}, type, id});
  outcomes_.callbacks().run(std::move(ask->origin.callback), {Errc::cancelled, {}, {}});
}

// --- events of sessions ---

void ClientPlane::on_session_ready(NodeKey node) {
  on_session_leaving();
  routes_.on_way_open(node);
  if (knows_ways()) router_.send_lobby();
}

void ClientPlane::on_session_broken(NodeKey node, const std::vector<std::string>& unsent) {
  router_.put_back(unsent);
  outcomes_.fail_target(node, Errc::unknown_outcome, "the session with the owner's node broke");
  on_session_released(node);
}

void ClientPlane::on_session_released(NodeKey node) {
  routes_.on_way_ended(node);
  if (usable()) router_.send_lobby();
}

void ClientPlane::on_tells_unconfirmed(std::uint64_t tells) {
  outcomes_.report_tell(Errc::unknown_outcome, "*", tells);
}

void ClientPlane::on_envelope(NodeKey node, const wire::Envelope& envelope) {
  switch (envelope.kind) {
    case wire::Kind::reply:
    case wire::Kind::error:
      return outcomes_.on_reply(envelope);
    case wire::Kind::table: {
      wire::ClientTable table;
      if (settings_.smart && wire::decode(envelope, table) == Errc::ok)
        routes_.on_table(table, sessions_.sends_maps(node));
      return;
    }
    case wire::Kind::moved: {
      wire::Moved moved;
      if (settings_.smart && wire::decode(envelope, moved) == Errc::ok) routes_.on_moved(moved);
      return;
    }
    case wire::Kind::fence_ok:
    case wire::Kind::path_lost: {
      wire::FenceOk answer;
      if (wire::decode(envelope, answer) == Errc::ok) routes_.on_fence_answer(node, answer);
      return;
    }
    default:
      return;
  }
}

void ClientPlane::stop(std::string_view text) {
  stopped_ = true;
  router_.put_back(sessions_.goodbye());
  const std::uint64_t tells = pending_tells();
  router_.clear();
  if (tells > 0) outcomes_.report_tell(Errc::stopped, "*", tells);
  outcomes_.stop(text);
}

}  // namespace shardbus::client

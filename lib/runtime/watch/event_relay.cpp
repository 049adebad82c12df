#include "runtime/watch/event_relay.hpp"

#include "wire/outgoing.hpp"

namespace shardbus::runtime {

Status EventRelay::objection(bool needs_ask) const {
  if (callers_.closed()) return {Errc::not_ready, "the node stops"};
  if (context_.has_member_before_0_4)
    return {Errc::version_mismatch, "a member is older than 0.4.0; upgrade all nodes to follow"};
  if (waiters_ >= kWaitersMax)
    return {Errc::overloaded, "this node has 262144 followers; close some, or add nodes"};
  if (needs_ask && groups_.size() >= context_.config.pending_asks / 2)
    return {Errc::overloaded, "followers use half of `pending_asks`; raise that, or add nodes"};
  return {};
}

void EventRelay::add(const wire::Message& ask, const wire::WatchRequest& watch,
                     const Waiter& waiter) {
  // It bounds how long a lost ask or answer goes unnoticed.
  constexpr std::uint32_t kLongestMs = 10'000;
  const Result<wire::EventsRequest> request = wire::parse_events_request(watch, ask.id);
  if (!request) return callers_.answer(waiter, ReplyView::of(request.error()));
  const std::uint32_t timeout_ms = std::clamp(ask.time_left_ms, 1U, kLongestMs);
  const bool shares = request->waits && timeout_ms == kLongestMs;
  const Key key{std::string(ask.id), wire::packed(watch.type, *request), shares ? 0 : ++serials_};
  if (const Status why = objection(!groups_.contains(key)); !why)
    return callers_.answer(waiter, ReplyView::of(why));
  const auto [group, is_new] = groups_.try_emplace(key, Group{*request});
  group->second.waiters.push_back(waiter);
  ++waiters_;
  if (!is_new) return;
  wire::Message message = wire::message_of({watch.type, key.id, kEventsMethod, key.request},
                                           wire::Kind::ask, 0, timeout_ms);
  const std::uint64_t slot =
      router_.submit_ask(message, context_.recent() + milliseconds(timeout_ms),
                         [this, key](const ReplyView& reply) { on_reply(key, reply); });
  if (Asks::Ask* const open = asks_.slots().find(slot))
    open->origin.background = open->origin.admin = true;
}

// A session without room asks again when it has read that far.
void EventRelay::on_reply(const Key& key, const ReplyView& reply) {
  const auto ended = groups_.extract(key);
  if (ended.empty()) return;
  const Group& group = ended.mapped();
  waiters_ -= group.waiters.size();
  for (const Waiter& waiter : group.waiters) {
    if (!reply.ok()) {
      callers_.fail(waiter, reply, group.request.resumes);
    } else if (callers_.has_room(waiter)) {
      callers_.answer(waiter, reply);
    } else {
      callers_.answer(waiter, {Errc::ok, {}, wire::packed_repeat(group.request)});
    }
  }
}

void EventRelay::withdraw(std::string_view id, const core::Feed::Name& name) {
  for (auto at = groups_.lower_bound({std::string(id)}); at != groups_.end() && at->first.id == id;
       ++at) {
    waiters_ -= std::erase_if(at->second.waiters, [&](const Waiter& waiter) {
      if (waiter.name == name) callers_.answer(waiter, {Errc::cancelled, {}, {}});
      return waiter.name == name;
    });
  }
}

void EventRelay::dismiss(const core::Feed::Filter& filter) {
  for (auto& entry : groups_) {
    Group& group = entry.second;
    waiters_ -= std::erase_if(group.waiters, [&](const Waiter& waiter) {
      if (!filter(waiter)) return false;
      callers_.answer(waiter, {Errc::ok, {}, wire::packed_repeat(group.request)});
      return true;
    });
  }
}

void EventRelay::close() {
  callers_.close();
  while (!groups_.empty())
    on_reply(groups_.begin()->first, {Errc::not_ready, "the node stops", {}});
}

}  // namespace shardbus::runtime

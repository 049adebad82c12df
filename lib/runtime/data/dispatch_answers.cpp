// How asks end: with a reply, an error or none, for whoever waits.
#include <set>
#include <utility>

#include "runtime/data/dispatch.hpp"
#include "runtime/data/front_door.hpp"
#include "runtime/data/hosts.hpp"
#include "runtime/data/links.hpp"
#include "runtime/data/user_code.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::uint32_t kCallbackDepthMax = 4;

[[gnu::cold]] std::string oversized_reply(std::size_t bytes) {
  return "the handler ran, but its reply has " + std::to_string(bytes) +
         " bytes and the limit is " + std::to_string(wire::kPayloadBytesMax) +
         "; return the data in smaller parts";
}

}  // namespace

void Dispatch::answer(NodeKey node, std::uint64_t slot, const ReplyView& reply) {
  if (node == kNoNode) {
    // A tell, by its entity.
    if (!reply.ok()) refuse(node, slot, reply.error, reply.text.substr(0, wire::kTextBytesMax));
    return;
  }
  if (reply.payload.size() > wire::kPayloadBytesMax) {
    return answer(node, slot, {Errc::handler_failed, oversized_reply(reply.payload.size()), {}});
  }
  if (reply.text.size() > wire::kTextBytesMax) {
    const std::string_view text = reply.text.substr(0, wire::kTextBytesMax);
    return answer(node, slot, {reply.error, text, reply.payload});
  }
  if (node == context_.self()) return answer_own(slot, reply);
  const wire::Reply envelope{
      {{}, node, slot}, static_cast<std::uint16_t>(reply.error), reply.text, reply.payload};
  if (context_.links->send(node, envelope)) return;
  if (!context_.links->knows(node) && !gone_.contains(node)) {
    std::string early;
    wire::encode(early, envelope);
    if (early_replies_.hold(node, std::move(early), context_.now)) return;
  }
  context_.count(Count::late_answers);
  // Large replies may fill the way back; that there is none must get through all the same.
  std::string error;
  wire::encode(error, wire::Reply{{{}, node, slot},
                                  static_cast<std::uint16_t>(Errc::unknown_outcome),
                                  "the reply found no room on its way back",
                                  {}});
  (void)context_.links->send_raw(node, error);
}

// Most are read where they stand.
void Dispatch::answer_own(std::uint64_t slot, const ReplyView& reply) {
  Asks::Ask* const ask = asks_.find(slot);
  if (ask == nullptr) return context_.count(Count::late_answers);
  AskOrigin& origin = ask->origin;
  if (origin.session != 0) {  // nothing of this comes back here
    count_ending(origin, reply);
    context_.front->answer(origin.session, origin.opaque, reply);
    return asks_.drop(slot);
  }
  if (origin.callback) {  // this may
    count_ending(origin, reply);
    ReplyCallback callback = std::move(origin.callback);
    asks_.drop(slot);
    return call_back(std::move(callback), reply);
  }
  complete(*asks_.close(slot), reply);
}

void Dispatch::on_reply(const wire::Reply& reply) {
  answer(reply.correlation.node, reply.correlation.slot,
         {static_cast<Errc>(reply.code), reply.text, reply.payload});
}

void Dispatch::complete(Asks::Ask&& ask, const ReplyView& reply) {
  AskOrigin& origin = ask.origin;
  count_ending(origin, reply);
  if (origin.callback) return call_back(std::move(origin.callback), reply);
  if (origin.session != 0) return context_.front->answer(origin.session, origin.opaque, reply);
  answer(origin.node, origin.slot, reply);
}

void Dispatch::call_back(ReplyCallback&& callback, const ReplyView& reply) {
  if (callback_depth_ < kCallbackDepthMax) return call_now(callback, reply);
  deferred_.push_back(
      {std::move(callback), reply.error, std::string(reply.text), std::string(reply.payload)});
}

void Dispatch::call_now(ReplyCallback& callback, const ReplyView& reply) {
  const Hosts::UserCode mark(*context_.hosts);
  ++callback_depth_;
  const std::string failure = failure_of([&] { callback(reply); });
  --callback_depth_;
  if (failure.empty()) return;
  context_.listener->log(LogLevel::error, "api.callback_threw", "error=" + failure);
}

void Dispatch::run_deferred(std::size_t& budget) {
  while (!deferred_.empty() && budget > 0) {
    --budget;
    Deferred next = std::move(deferred_.front());
    deferred_.pop_front();
    call_now(next.callback, {next.error, next.text, next.payload});
  }
}

void Dispatch::abandon(Errc code, std::string_view text) {
  // What has not gone out must not go out later: its asks end as not delivered.
  for (const NodeInfo& node : context_.links->nodes()) {
    for (const std::string& envelope : context_.links->take_unsent(node.key)) {
      const wire::Message message = wire::own_envelope(envelope).message;
      const bool asks = message.kind == wire::Kind::ask;
      asks ? aim({message.correlation.slot}, kNoNode) : refuse(kNoNode, 0, code, message.type);
    }
  }
  drop_held_tells(code);
  asks_.close_if([](const Asks::Ask&) { return true; },
                 [&](Asks::Ask&& ask) {
                   const bool sent = ask.target != kNoNode;
                   fail(std::move(ask), sent ? Errc::unknown_outcome : code, text);
                 });
  std::size_t all = SIZE_MAX;
  run_deferred(all);
}

// Nobody waits for these: what becomes of them is counted and written down.
void Dispatch::drop_held_tells(Errc code) {
  std::vector<HeldMessage> over;
  const auto take = [&](HeldMessages& queue) {
    for (HeldMessage& held : std::exchange(queue, {})) {
      took_out(held);
      held.ends_in = code;
      if (held.slot == 0) over.push_back(std::move(held));
    }
  };
  for (auto& [type, queue] : unknown_) take(queue);
  for (Type& type : types_) {
    for (Shard& shard : type.shards) take(shard.held);
  }
  end(over);
}

void Dispatch::fail(Asks::Ask&& ask, Errc code, std::string_view text) {
  complete(std::move(ask), {code, text, {}});
}

void Dispatch::refuse(NodeKey asker, std::uint64_t slot, Errc code, std::string_view text) {
  if (asker != kNoNode) return answer(asker, slot, {code, text, {}});
  context_.count(Count::tells_dropped);
  context_.listener->log(
      LogLevel::warn, "delivery.tell_dropped",
      "reason=" + std::string(error_info(code).name) + " text=" + std::string(text));
}

void Dispatch::note_lost_tells(std::string_view frame) {
  std::size_t tells = 0;
  wire::Envelope envelope;
  while (!frame.empty() && wire::next_envelope(frame, envelope) == Errc::ok) {
    if (envelope.kind != wire::Kind::tell) continue;
    ++tells;
    context_.count(Count::tells_dropped);
  }
  if (tells == 0) return;
  context_.listener->log(LogLevel::warn, "delivery.tell_dropped",
                         "reason=unknown_outcome number=" + std::to_string(tells) +
                             " text=the connection ended before they were sent");
}

std::uint64_t Dispatch::open_relay(AskOrigin origin, NodeKey target, Time deadline) {
  return asks_.full() ? 0 : asks_.open({std::move(origin), target, deadline});
}

std::set<std::string> Dispatch::fail_relays(NodeKey worker, std::uint32_t type, ShardId shard,
                                            std::string_view text) {
  std::set<std::string> entities;
  const auto of_shard = [&](const Asks::Ask& ask) {
    return ask.target == worker && ask.origin.type == type && ask.origin.shard == shard;
  };
  asks_.close_if(of_shard, [&](Asks::Ask&& ask) {
    entities.insert(ask.origin.opaque);
    fail(std::move(ask), Errc::unknown_outcome, text);
  });
  return entities;
}

void Dispatch::aim(const std::vector<std::uint64_t>& slots, NodeKey target) {
  for (const std::uint64_t slot : slots) {
    if (Asks::Ask* ask = asks_.find(slot)) ask->target = target;
  }
}

void Dispatch::fail_target(NodeKey target, Errc code, std::string_view text) {
  asks_.close_if([target](const Asks::Ask& ask) { return ask.target == target; },
                 [&](Asks::Ask&& ask) { fail(std::move(ask), code, text); });
}

}  // namespace shardbus::runtime

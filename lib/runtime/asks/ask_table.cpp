#include "runtime/asks/ask_table.hpp"

#include <utility>

#include "base/raised.hpp"
#include "core/delivery/refusals.hpp"
#include "runtime/shared/user_code.hpp"
#include "wire/error_codec.hpp"

namespace shardbus::runtime {

namespace {

constexpr std::string_view kNoCluster =
    "this node is in no cluster; `shardbusctl status` tells what it waits for";
constexpr std::uint32_t kCallbackDepthMax = 4;

[[gnu::cold]] std::string oversized_reply(std::size_t bytes) {
  return "the handler ran, but its reply has " + std::to_string(bytes) +
         " bytes and the limit is " + std::to_string(wire::kPayloadBytesMax) +
         "; return the data in smaller parts";
}

bool send_encoded(Links& links, NodeKey node, const std::string& encoded) {
  wire::Envelope envelope = wire::own_envelope(encoded);
  if (envelope.kind != wire::Kind::error) return links.send(node, envelope.reply);
  const Status error = wire::decode_error(envelope);
  envelope.reply.payload = ReplyView::of(error).payload;
  return links.send(node, envelope.reply);
}

}  // namespace

void AskTable::answer(NodeKey node, std::uint64_t slot, const ReplyView& reply) {
  if (node == kNoNode || !reply.ok() || reply.payload.size() > wire::kPayloadBytesMax) [[unlikely]]
    return answer_unusual(node, slot, reply);
  pass_back(node, slot, reply);
}

[[gnu::noinline]] void AskTable::answer_unusual(NodeKey node, std::uint64_t slot,
                                                const ReplyView& reply) {
  const std::string_view text = reply.text.substr(0, wire::kTextBytesMax);
  if (node == kNoNode) {
    // A tell, by its entity.
    if (!reply.ok()) refuse(node, slot, reply.error, text);
    return;
  }
  if (reply.payload.size() > wire::kPayloadBytesMax)
    return pass_back(node, slot, {Errc::handler_failed, oversized_reply(reply.payload.size()), {}});
  if (reply.error == Errc::rejected && reply.payload.size() > wire::kDetailsBytesMax)
    return pass_back(node, slot,
                     {Errc::handler_failed, "the details of a rejection may have 65536 bytes", {}});
  pass_back(node, slot, {reply.error, text, reply.payload});
}

void AskTable::pass_back(NodeKey node, std::uint64_t slot, const ReplyView& reply) {
  stop_timing({node.value, slot});
  node == context_.self() ? answer_own(slot, reply) : answer_other(node, slot, reply);
}

[[gnu::noinline]] void AskTable::answer_other(NodeKey node, std::uint64_t slot,
                                              const ReplyView& reply) {
  const wire::Reply envelope{
      {{}, node, slot}, static_cast<std::uint16_t>(reply.error), reply.text, reply.payload};
  if (links_.send(node, envelope)) return;
  if (!links_.knows(node) && !links_.gone().contains(node)) {
    std::string early;
    wire::encode(early, envelope);
    if (early_replies_.hold(node, std::move(early), context_.now)) return;
  }
  context_.drop_reply("the link to its caller is full or gone");
  // Large replies may fill the way back; that there is none must get through all the same.
  std::string error;
  wire::encode(error, wire::Reply{{{}, node, slot},
                                  static_cast<std::uint16_t>(Errc::unknown_outcome),
                                  "the reply found no room on its way back",
                                  detail::ErrorFields{kCauseReplyDropped}.packed()});
  (void)links_.send_raw(node, error);
}

// Most are read where they stand.
[[gnu::flatten]] void AskTable::answer_own(std::uint64_t slot, const ReplyView& reply) {
  Asks::Ask* const ask = asks_.find(slot);
  if (ask == nullptr) return context_.drop_reply("its ask has ended already");
  AskOrigin& origin = ask->origin;
  count_ending(origin, reply);
  if (origin.session != 0) {  // nothing of this comes back here, as a callback may
    sessions_.answer(origin.session, origin.opaque, reply, ask->target != context_.self());
    return asks_.drop(slot);
  }
  ReplyCallback callback = std::move(origin.callback);
  asks_.drop(slot);
  if (callback) call_back(std::move(callback), reply);
}

void AskTable::call_back(ReplyCallback&& callback, const ReplyView& reply) {
  if (callback_depth_ < kCallbackDepthMax) return call_now(callback, reply);
  deferred_.push_back(
      {std::move(callback), reply.error, std::string(reply.text), std::string(reply.payload)});
}

void AskTable::call_now(ReplyCallback& callback, const ReplyView& reply) {
  const Raised queue_only(context_.in_user_code);
  ++callback_depth_;
  const std::string failure = failure_of([&] { callback(reply); });
  --callback_depth_;
  if (failure.empty()) return;
  context_.listener->log(LogLevel::error, "api.callback_threw", "error=" + failure);
}

void AskTable::run_deferred(std::size_t& budget) {
  while (!deferred_.empty() && budget > 0) {
    --budget;
    Deferred next = std::move(deferred_.front());
    deferred_.pop_front();
    call_now(next.callback, {next.error, next.text, next.payload});
  }
}

void AskTable::abandon(Errc code, std::string_view text) {
  // What has not gone out must not go out later: its asks end as not delivered.
  for (const NodeInfo& node : links_.nodes()) {
    for (const std::string& envelope : links_.at(node.key).take_unsent()) {
      const wire::Message message = wire::own_envelope(envelope).message;
      const bool asks = message.kind == wire::Kind::ask;
      asks ? aim({message.correlation.slot}, kNoNode) : refuse(message, code, text);
    }
  }
  asks_.close_if([](const Asks::Ask&) { return true; },
                 [&](Asks::Ask&& ask) {
                   const bool sent = ask.target != kNoNode;
                   fail(std::move(ask), sent ? Errc::unknown_outcome : code, text,
                        code == Errc::stopped ? kCauseNodeStopped : "");
                 });
  std::size_t all = SIZE_MAX;
  run_deferred(all);
}

[[gnu::noinline]] void AskTable::fail(Asks::Ask&& ask, Errc code, std::string_view text,
                                      std::string_view cause) {
  const std::string fields = detail::ErrorFields{cause}.packed();
  const ReplyView reply{code, text, fields};
  AskOrigin& origin = ask.origin;
  count_ending(origin, reply);
  if (origin.callback) return call_back(std::move(origin.callback), reply);
  sessions_.answer(origin.session, origin.opaque, reply);
}

[[gnu::noinline]] void AskTable::refuse(NodeKey asker, std::uint64_t slot, Errc code,
                                        std::string_view text) {
  if (asker != kNoNode) return answer(asker, slot, {code, text, {}});
  context_.drop_tell(code, text);
}

[[gnu::noinline]] void AskTable::refuse(const wire::Message& message, Errc code,
                                        std::string_view text) {
  const wire::Correlation& port = message.correlation;
  if (port.is_port()) return answer(port.node, port.slot, {code, text, {}});
  context_.drop_tell(TellName::of(message), code, text);
}

// 0: there is no room, and the client has been told.
std::uint64_t AskTable::open_for(const ClientAsk& ask, NodeKey target, Time deadline, bool admin) {
  if (asks_.full()) {
    if (!admin) context_.count_failed_ask(Errc::overloaded);
    sessions_.answer(ask.session, ask.correlation, {Errc::overloaded, core::kAsksFull, {}});
    return 0;
  }
  const auto [slot, opened] = asks_.open(target, deadline);
  opened.origin.become(ask);
  opened.origin.admin = admin;
  return slot;
}

void AskTable::aim(const std::vector<std::uint64_t>& slots, NodeKey target) {
  for (const std::uint64_t slot : slots) {
    if (Asks::Ask* ask = asks_.find(slot)) ask->target = target;
  }
}

bool AskTable::is_awaited(const ReplyAddress& caller) {
  if (caller.node != context_.self().value) return links_.knows(NodeKey{caller.node});
  const Asks::Ask* const ask = asks_.find(caller.slot);
  return ask != nullptr && is_awaited(ask->origin);
}

bool AskTable::is_awaited(const AskOrigin& origin) {
  if (origin.session == 0) return !origin.background;
  const FrontSession* const session = sessions_.find(origin.session);
  return session != nullptr && !context_.wire->front_is_gone(session->connection);
}

void AskTable::fail_target(NodeKey target, Errc code, std::string_view text) {
  asks_.close_if([target](const Asks::Ask& ask) { return ask.target == target; },
                 [&](Asks::Ask&& ask) { fail(std::move(ask), code, text); });
}

void AskTable::fail_unsent(Asks::Ask&& ask, const Status& error) {
  if (context_.cluster_id != 0)
    return fail(std::move(ask), error.code(), error.text(), error.cause());
  const char* gap = error.text().empty() ? "" : ": ";
  fail(std::move(ask), error.code(), error.text() + gap + std::string(kNoCluster), kCauseNoCluster);
}

std::uint64_t AskTable::open_for(ReplyCallback&& done, Time deadline, bool admin) {
  if (asks_.full()) {
    if (!admin) context_.count_failed_ask(Errc::overloaded);
    call_back(std::move(done), {Errc::overloaded, core::kAsksFull, {}});
    return 0;
  }
  const auto [slot, opened] = asks_.open(kNoNode, deadline);
  opened.origin.become(std::move(done));
  opened.origin.admin = admin;
  return slot;
}

void AskTable::send_early_replies(NodeKey node) {
  for (const std::string& early : early_replies_.take(node)) {
    (void)send_encoded(links_, node, early);
  }
}

// Only to an older node, so that a reply cannot travel in a circle.
void AskTable::relay_early_replies() {
  NodeInfo oldest = context_.config.self;
  for (const NodeInfo& node : links_.nodes()) {
    if (links_.stays(node.key) && node.incarnation < oldest.incarnation) oldest = node;
  }
  if (oldest.key == context_.self()) return;
  for (const std::string& early : early_replies_.take_unclaimed(context_.now)) {
    if (!send_encoded(links_, oldest.key, early))
      context_.drop_reply("the link to its caller is full or gone");
  }
}

void AskTable::tick() {
  asks_.expire(context_.now, [this](Asks::Ask&& ask) {
    const bool sent = ask.target != kNoNode;
    if (sent) return fail(std::move(ask), Errc::timeout, "");
    fail_unsent(std::move(ask), Status(Errc::expired));
  });
  if (early_replies_.size() > 0) relay_early_replies();
  if (const auto expired = early_replies_.expire(context_.now))
    context_.drop_reply("its caller's node is unknown", expired);
}

Time AskTable::next_deadline() const {
  const Time next = asks_.next_deadline(context_.now);
  return early_replies_.size() == 0 ? next : std::min(next, context_.now + milliseconds(100));
}

}  // namespace shardbus::runtime

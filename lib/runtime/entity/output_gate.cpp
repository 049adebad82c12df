#include "runtime/entity/output_gate.hpp"

#include "runtime/entity/handler_scope.hpp"

namespace shardbus::runtime {

namespace {

constexpr const char* kFenced = "the entity's shard has moved, or its node's lease has ended";

Outgoing from_entity(const OutputGate* gate, Outgoing message, std::string& headers) {
  message.from_entity = true;
  const MessageTrace* const trace = HandlerScope::trace_for(gate);
  return trace == nullptr ? message : trace->pass_on(message, headers);
}

}  // namespace

Status OutputGate::tell(const Outgoing& message) {
  if (!is_open()) return {Errc::not_ready, kFenced};
  std::string headers;
  return node_->tell(from_entity(this, message, headers));
}

Status OutputGate::keep_tell(const Outgoing& message) {
  if (!is_open()) return {Errc::not_ready, kFenced};
  std::string headers;
  return node_->keep_tell(from_entity(this, message, headers));
}

void OutputGate::ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  if (!is_open()) return done({Errc::not_ready, kFenced, {}});
  std::string headers;
  node_->ask(from_entity(this, message, headers), timeout, std::move(done));
}

Result<std::string> OutputGate::ask_and_wait(const Outgoing& message, milliseconds timeout) {
  if (!is_open()) return Status(Errc::not_ready, kFenced);
  std::string headers;
  const Outgoing sent = from_entity(this, message, headers);
  const HandlerScope::TracePause others_may_run;
  return node_->ask_and_wait(sent, timeout);
}

Status OutputGate::answer(const ReplyAddress& to, const ReplyView& reply) {
  const bool plain = lease_ == nullptr && is_open() && reply.ok();
  return plain ? node_->answer(to, reply) : answer_checked(to, reply);
}

[[gnu::noinline]] Status OutputGate::answer_checked(const ReplyAddress& to,
                                                    const ReplyView& reply) {
  if (MessageTrace* const trace = HandlerScope::trace_for(this)) trace->note_reply(to, reply);
  if (!is_open()) return node_->answer(to, {Errc::unknown_outcome, kFenced, {}});
  return lease_ == nullptr ? node_->answer(to, reply) : node_->answer_by_right(to, reply);
}

void HeldReplies::hold(const ReplyAddress& to, const ReplyView& reply) {
  constexpr std::size_t kHeldBytesMax = std::size_t{1} << 20;
  held_.push_back({to, reply.error, std::string(reply.text), std::string(reply.payload)});
  bytes_ += reply.text.size() + reply.payload.size();
  if (bytes_ > kHeldBytesMax) release_all();
}

bool HeldReplies::release_all() {
  bytes_ = 0;
  const bool leased = context_.strict_right->holds();
  for (const Held& one : std::exchange(held_, {})) {
    const ReplyView late{Errc::unknown_outcome, kFenced, {}};
    asks_.answer(one.to, leased ? ReplyView{one.error, one.text, one.payload} : late);
  }
  return true;
}

}  // namespace shardbus::runtime

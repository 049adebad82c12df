#include "sim/worker_calls.hpp"

#include "shardbus/codec.hpp"
#include "wire/headers.hpp"
#include "wire/outgoing.hpp"

namespace shardbus::sim {

WorkerCalls::WorkerCalls(WorkerSession& session) : session_(session) {
  now = [this] { return session_.context().events.now(); };
  // It has no timers: the node has to end each ask, however long the network takes.
  grace = std::chrono::hours(1);
}

void WorkerCalls::await(const wire::Invoke& turn, std::uint32_t callee,
                        std::function<void()> done) {
  session_.context().workload.await(&from(turn), callee, std::move(done));
}

Caller& WorkerCalls::from(std::uint64_t activation) {
  tell_headers_ = pack(std::map<std::string, std::uint64_t>{{"$act", activation}});
  ask_headers_ = tell_headers_;
  return *this;
}

CancellingCaller& WorkerCalls::from(const wire::Invoke& turn) {
  const wire::TurnHead& head = turn.head;
  wire::CallChain chain = wire::parse_chain(wire::parse_headers(turn.calls.at(0).headers).chain);
  chain.push_back({std::string(head.type), std::string(head.id), head.turn});
  from(head.activation);
  ask_headers_ = wire::with_chain(tell_headers_, chain);
  return *this;
}

Status WorkerCalls::tell(const Outgoing& message) {
  wire::Message tell = wire::message_of(message, wire::Kind::tell, wire::kFlagGreeted);
  tell.headers = tell_headers_;
  session_.send(tell);
  return {};
}

void WorkerCalls::ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) {
  open_ask(message, timeout, std::move(done));
}

std::uint64_t WorkerCalls::open_ask(const Outgoing& message, milliseconds timeout,
                                    ReplyCallback done) {
  wire::Message ask = wire::message_of(message, wire::Kind::ask, wire::kFlagGreeted,
                                       static_cast<std::uint32_t>(timeout.count()));
  ask.headers = ask_headers_;
  ask.correlation.opaque =
      open_.emplace(std::string(pack(++last_ask_)), std::move(done)).first->first;
  session_.send(ask);
  return last_ask_;
}

void WorkerCalls::cancel(std::uint64_t ask, std::string_view type, std::string_view id) {
  session_.send(wire::Withdraw{{pack(ask), kNoNode, 0}, type, id});
}

void WorkerCalls::on_reply(const wire::Reply& reply) {
  if (reply.correlation.none()) return;
  auto ask = open_.extract(std::string(reply.correlation.opaque));
  if (ask.empty()) return session_.context().ledger.fail("a worker's ask was answered twice");
  ask.mapped()({static_cast<Errc>(reply.code), reply.text, reply.payload});
}

void WorkerCalls::on_session_end() {
  session_.context().ledger.gone(caller());
  open_.clear();
}

}  // namespace shardbus::sim

// `EntityRef`: the address of one entity, with typed tell and ask. Start reading at node.hpp.
#pragma once

#include <chrono>
#include <coroutine>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "shardbus/codec.hpp"
#include "shardbus/follower.hpp"
#include "shardbus/message.hpp"
#include "shardbus/rejected.hpp"
#include "shardbus/retry.hpp"
#include "shardbus/task.hpp"
#include "shardbus/watch.hpp"

namespace shardbus {

template <class T>
class TypedRef;  // see define.hpp

namespace detail {

template <class R>
Result<R> decode_reply(const ReplyView& reply) {
  if (!reply.ok()) return Status::of_ask(reply.error, std::string(reply.text), reply.payload);
  if constexpr (std::is_void_v<R>) {
    return Result<void>();
  } else {
    return unpack<R>(reply.payload);
  }
}

// Awaitable ask. Lives in the awaiting coroutine's frame.
template <class R>
class AskAwaiter : public TaskAwaitable {
 public:
  AskAwaiter(std::shared_ptr<Messenger> via, std::string type, std::string id, std::string method,
             std::string payload, milliseconds timeout)
      : via_(std::move(via)),
        type_(std::move(type)),
        id_(std::move(id)),
        method_(std::move(method)),
        payload_(std::move(payload)),
        timeout_(timeout) {}
  [[nodiscard]] bool await_ready() const noexcept { return false; }
  void await_suspend(std::coroutine_handle<> awaiting) {
    via_->ask({type_, id_, method_, payload_}, timeout_, [this, awaiting](const ReplyView& reply) {
      result_ = std::make_unique<Result<R>>(decode_reply<R>(reply));
      awaiting.resume();
    });
  }
  Result<R> await_resume() { return std::move(*result_); }

  // In a Task, which may be destroyed before the reply comes.
  bool suspend(TaskHost& host, std::coroutine_handle<> task) {
    shared_ = std::make_shared<std::optional<Result<R>>>();
    host.ask(*via_, {type_, id_, method_, payload_}, timeout_,
             [into = shared_, weak = host.weak(), task](const ReplyView& reply) {
               into->emplace(decode_reply<R>(reply));
               if (const auto alive = weak.lock()) alive->wake(task);
             });
    return true;
  }
  Result<R> result() { return std::move(**shared_); }

 private:
  std::shared_ptr<Messenger> via_;
  std::string type_, id_, method_, payload_;
  milliseconds timeout_;
  std::unique_ptr<Result<R>> result_;
  std::shared_ptr<std::optional<Result<R>>> shared_;
};

SHARDBUS_EXPORT std::shared_ptr<Messenger> with_operation(std::shared_ptr<Messenger> via,
                                                          std::string id);
SHARDBUS_EXPORT std::shared_ptr<Messenger> with_retry(std::shared_ptr<Messenger> via,
                                                      const AskRetryPolicy& policy);
SHARDBUS_EXPORT std::shared_ptr<Messenger> with_trace(std::shared_ptr<Messenger> via,
                                                      std::string_view traceparent,
                                                      std::string_view tracestate);
SHARDBUS_EXPORT std::shared_ptr<Messenger> with_cancellation(std::shared_ptr<Messenger> via,
                                                             std::stop_token stop);
// Its asks are stored tells.
SHARDBUS_EXPORT std::shared_ptr<Messenger> enqueuing(std::shared_ptr<Messenger> via);
SHARDBUS_EXPORT Status tell_wait(Messenger& via, const Outgoing& message, milliseconds timeout);
SHARDBUS_EXPORT Result<std::uint32_t> shard_id(std::shared_ptr<Messenger> via,
                                               const std::string& type, const std::string& id,
                                               milliseconds timeout);

}  // namespace detail

// Address of one entity: type and id. Copyable and cheap to keep; naming an entity does not start
// it.
//
// Threads: safe from any. Lifetime: may outlive its node or client; calls then fail with `stopped`.
class EntityRef {
 public:
  EntityRef(std::shared_ptr<Messenger> via, std::string type, std::string id)
      : via_(std::move(via)), type_(std::move(type)), id_(std::move(id)) {}

  [[nodiscard]] const std::string& type() const { return type_; }
  [[nodiscard]] const std::string& id() const { return id_; }

  // Sends without waiting for an answer; order is kept per calling thread.
  // Errors: as Messenger::tell.
  template <class M>
  Status tell(std::string_view method, const M& message) const {
    return via_->tell({type_, id_, method, pack(message)});
  }
  Status tell(std::string_view method) const {
    return via_->tell({type_, id_, method, pack_nothing()});
  }

  // As `tell`, but waits while there is no room. Errors: overloaded once `timeout` has passed;
  // would_deadlock where a handler or a callback would have to wait. Neither has had an effect.
  template <class M = msgpack::type::nil_t>
  Status tell_wait(std::string_view method, const M& message = {},
                   milliseconds timeout = milliseconds::max()) const {
    return detail::tell_wait(*via_, {type_, id_, method, pack(message)}, timeout);
  }

  // Sends and waits for the answer. Not in an inline handler or a callback (would_deadlock).
  // Others' handlers and callbacks may run on this thread meanwhile: hold no lock that they take.
  // Errors: every ask ends in a value or one of them; `error_info(code).may_have_happened` says
  // whether the entity may have handled the message.
  template <class R, class M = msgpack::type::nil_t>
  Result<R> ask(std::string_view method, const M& message = {},
                milliseconds timeout = kDefaultAskTimeout) const {
    Result<std::string> reply = via_->ask_and_wait({type_, id_, method, pack(message)}, timeout);
    if (!reply)
      return Status::of_ask(reply.error().code(), reply.error().text(),
                            ReplyView::of(reply.error()).payload);
    return detail::decode_reply<R>(ReplyView{Errc::ok, {}, *reply});
  }

  // Sends and calls `done(Result<R>)` exactly once, where ReplyCallback says. A callback may send
  // the next message; it must not block.
  template <class R, class M, class Done>
  void ask(std::string_view method, const M& message, milliseconds timeout, Done done) const {
    via_->ask({type_, id_, method, pack(message)}, timeout,
              [done = std::move(done)](const ReplyView& reply) mutable {
                done(detail::decode_reply<R>(reply));
              });
  }

  // `co_await ref.ask_async<R>("get", Get{})`: a Task continues as a handler of its entity, and
  // waits no longer than its own caller does (call_cycle if the callee waits for it). Any other
  // coroutine continues where a callback would run.
  template <class R, class M = msgpack::type::nil_t>
  detail::AskAwaiter<R> ask_async(std::string_view method, const M& message = {},
                                  milliseconds timeout = kDefaultAskTimeout) const {
    return {via_, type_, id_, std::string(method), std::string(pack(message)), timeout};
  }
  template <class R, class M,
            class = std::enable_if_t<detail::kMiscompiled<M> && std::is_aggregate_v<M>>>
  detail::FromTemporary<detail::AskAwaiter<R>> ask_async(
      std::string_view method, M&& message, milliseconds timeout = kDefaultAskTimeout) const {
    return {via_, type_, id_, std::string(method), std::string(pack(message)), timeout};
  }

  // Stores the message, and waits until it is committed, even if the type has no worker now. It is
  // then handled once and in order, or becomes a dead letter; see lib/docs/state/stored-tells.md.
  // Errors: as `ask`; mailbox_full (its queue is full), config_mismatch (there is no store),
  // version_mismatch (a node is too old).
  template <class M = msgpack::type::nil_t>
  Result<void> enqueue(std::string_view method, const M& message = {},
                       milliseconds timeout = kDefaultAskTimeout) const {
    return queue().ask<void>(method, message, timeout);
  }
  // Calls `done(Result<void>)` instead of waiting, as `ask` does.
  template <class M, class Done>
  void enqueue(std::string_view method, const M& message, milliseconds timeout, Done done) const {
    queue().ask<void>(method, message, timeout, std::move(done));
  }
  // `co_await ref.enqueue_async("add", add)`, as `ask_async`.
  template <class M = msgpack::type::nil_t>
  auto enqueue_async(std::string_view method, M&& message = {},
                     milliseconds timeout = kDefaultAskTimeout) const {
    return queue().ask_async<void>(method, std::forward<M>(message), timeout);
  }

  // Follows the result of a read-only method: `for (const auto& map : show.watch<Map>("map"))`.
  template <class R, class M = msgpack::type::nil_t>
  [[nodiscard]] Watch<R> watch(std::string_view method, const M& message = {}) const {
    return Watch<R>(RawWatch(via_, {type_, id_, method, pack(message)}));
  }

  // The committed events after a position: `for (const auto& one : room.follow<Posted>())`.
  template <class E>
  [[nodiscard]] Follower<E> follow(const EventPosition& after = 0) const {
    return Follower<E>(RawFollower(via_, type_, id_, after));
  }
  // One page of them, such as `room.history<Posted>({.before = "now", .limit = 50})`. It may be
  // shorter than its limit, and only an empty one is the last. It blocks. Errors: as a Follower's.
  template <class E>
  Result<std::vector<CommittedEvent<E>>> history(const HistoryQuery& query = {},
                                                 milliseconds timeout = kDefaultAskTimeout) const {
    return detail::decode_events<E>(detail::read_history(via_, type_, id_, query, timeout));
  }

  // The same address, for one operation: the entity handles the first message with this id, and a
  // repeat gets the first reply. Errors of its calls: invalid_argument (the id is not 1 to 64
  // bytes), operation_conflict, reply_evicted.
  [[nodiscard]] EntityRef with_operation(std::string operation) const {
    return {detail::with_operation(via_, std::move(operation)), type_, id_};
  }

  // The same address, with asks that are repeated after retryable errors. Each ask gets its own
  // operation id unless one is given. Later messages may overtake a repeat; tells are not repeated.
  // Errors: that of the last attempt, or of an earlier one if only that may have had an effect.
  [[nodiscard]] EntityRef with_retry(const AskRetryPolicy& policy = {}) const {
    return {detail::with_retry(via_, policy), type_, id_};
  }

  // The same address, with messages that belong to a W3C trace. A malformed `traceparent` is
  // ignored, as the standard asks. Handlers need not call it: their messages continue their trace.
  [[nodiscard]] EntityRef with_trace(std::string_view traceparent,
                                     std::string_view tracestate = {}) const {
    return {detail::with_trace(via_, traceparent, tracestate), type_, id_};
  }

  // The same address, with asks that end in `cancelled` once a stop is requested. A queued call is
  // removed, and a running one is signalled if its method is `cancellable`. Nothing is undone.
  // Reads that a ReadCache shares with other callers are not cancelled.
  [[nodiscard]] EntityRef with_cancellation(std::stop_token stop) const {
    return {detail::with_cancellation(via_, std::move(stop)), type_, id_};
  }

  // Asks a node for the entity's shard, which never changes. Waits as `ask` does.
  Result<std::uint32_t> shard_id(milliseconds timeout = kDefaultAskTimeout) const {
    return detail::shard_id(via_, type_, id_, timeout);
  }

  // Starts the entity, in order with earlier messages. True: it was not active. Waits as `ask`
  // does; a Task awaits `ask_async<bool>(kActivateMethod)`.
  Result<bool> activate(milliseconds timeout = kDefaultAskTimeout) const {
    return ask<bool>(kActivateMethod, {}, timeout);
  }
  // Stops it in the same way, and discards a state that is not durable. True: it was active.
  Result<bool> passivate(milliseconds timeout = kDefaultAskTimeout) const {
    return ask<bool>(kPassivateMethod, {}, timeout);
  }

  // The untyped calls underneath.
  [[nodiscard]] const std::shared_ptr<Messenger>& messenger() const { return via_; }

 private:
  [[nodiscard]] EntityRef queue() const { return {detail::enqueuing(via_), type_, id_}; }

  std::shared_ptr<Messenger> via_;
  std::string type_;
  std::string id_;
};

}  // namespace shardbus

// Calls as asio operations, for any completion token. lib/docs/cpp/calling.md has an example.
//
// It needs standalone asio 1.20 or later. For Boost.Asio of Boost 1.77 or later, define
// SHARDBUS_USE_BOOST_ASIO in the whole program.
//
// Each operation completes with one Result. Ownership: the arguments are copied at once. The
// handler's execution context must outlive the operation; stopping the node or client ends that.
// Threads: any. The handler runs on its associated executor, and never inside the call.
#pragma once

#include <stop_token>
#include <utility>

#ifdef SHARDBUS_USE_BOOST_ASIO
#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#else
#include <asio/associated_cancellation_slot.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/post.hpp>
#endif

#include "shardbus/entity_ref.hpp"
#include "shardbus/typed_ref.hpp"

namespace shardbus {

namespace detail {

#ifdef SHARDBUS_USE_BOOST_ASIO
namespace net = ::boost::asio;
#else
namespace net = ::asio;
#endif

// A callback that passes its Result to the handler, and keeps that handler's executor running.
template <class R, class Handler>
auto post_result(Handler handler) {
  auto work = net::make_work_guard(net::get_associated_executor(handler));
  return [handler = std::move(handler), work = std::move(work)](Result<R> result) mutable {
    net::post(work.get_executor(),
              [handler = std::move(handler), result = std::move(result)]() mutable {
                net::get_associated_cancellation_slot(handler).clear();
                std::move(handler)(std::move(result));
              });
    work.reset();
  };
}

template <class R>
struct StartAsk {
  template <class Handler>
  void operator()(Handler handler) const {
    std::shared_ptr<Messenger> via = entity.messenger();
    if (auto slot = net::get_associated_cancellation_slot(handler); slot.is_connected()) {
      std::stop_source stop;
      via = with_cancellation(std::move(via), stop.get_token());
      // A total cancellation would promise that the call has had no effect.
      slot.assign([stop](net::cancellation_type type) {
        if (!!(type & (net::cancellation_type::terminal | net::cancellation_type::partial)))
          std::stop_source(stop).request_stop();
      });
    }
    if (stored) via = enqueuing(std::move(via));
    via->ask({entity.type(), entity.id(), method, payload}, timeout,
             [done = post_result<R>(std::move(handler))](const ReplyView& reply) mutable {
               done(decode_reply<R>(reply));
             });
  }

  EntityRef entity;
  std::string method, payload;
  milliseconds timeout;
  bool stored = false;
};

}  // namespace detail

// As EntityRef::ask. A terminal or partial cancellation ends it with `cancelled`; see
// EntityRef::with_cancellation.
template <class R, class M, class Token>
auto async_ask(const EntityRef& entity, std::string_view method, const M& message,
               milliseconds timeout, Token&& token) {
  return detail::net::async_initiate<Token, void(Result<R>)>(
      detail::StartAsk<R>{entity, std::string(method), std::string(pack(message)), timeout}, token);
}
template <class R, class M, class Token>
auto async_ask(const EntityRef& entity, std::string_view method, const M& message, Token&& token) {
  return async_ask<R>(entity, method, message, kDefaultAskTimeout, std::forward<Token>(token));
}

// As EntityRef::enqueue. After a cancellation, the message may have been stored.
template <class M, class Token>
auto async_enqueue(const EntityRef& entity, std::string_view method, const M& message,
                   milliseconds timeout, Token&& token) {
  return detail::net::async_initiate<Token, void(Result<void>)>(
      detail::StartAsk<void>{entity, std::string(method), std::string(pack(message)), timeout,
                             true},
      token);
}
template <class M, class Token>
auto async_enqueue(const EntityRef& entity, std::string_view method, const M& message,
                   Token&& token) {
  return async_enqueue(entity, method, message, kDefaultAskTimeout, std::forward<Token>(token));
}

// The same for a TypedRef, whose messages know their method and reply.
template <class R = detail::AsDefined, class T, class M, class Token>
auto async_ask(const TypedRef<T>& entity, const M& message, milliseconds timeout, Token&& token) {
  using Call = detail::TypedCall<T, M, R>;
  return async_ask<typename Call::Reply>(Call::address(entity.untyped()), Call::kMethod.name,
                                         Call::checked(message), timeout,
                                         std::forward<Token>(token));
}
template <class R = detail::AsDefined, class T, class M, class Token>
auto async_ask(const TypedRef<T>& entity, const M& message, Token&& token) {
  return async_ask<R>(entity, message, kDefaultAskTimeout, std::forward<Token>(token));
}
template <class T, class M, class Token>
auto async_enqueue(const TypedRef<T>& entity, const M& message, milliseconds timeout,
                   Token&& token) {
  using Call = detail::TypedCall<T, M>;
  return async_enqueue(entity.untyped(), Call::kMethod.name, Call::checked(message), timeout,
                       std::forward<Token>(token));
}
template <class T, class M, class Token>
auto async_enqueue(const TypedRef<T>& entity, const M& message, Token&& token) {
  return async_enqueue(entity, message, kDefaultAskTimeout, std::forward<Token>(token));
}

namespace detail {

template <class Value, class Source, class Token>
auto initiate_next(Source& source, Token& token) {
  const auto start = [&source](auto handler) {
    if (auto slot = net::get_associated_cancellation_slot(handler); slot.is_connected()) {
      slot.assign([&source](net::cancellation_type type) {
        if (!!(type & net::cancellation_type::terminal)) source.close();
      });
    }
    source.next(post_result<Value>(std::move(handler)));
  };
  return net::async_initiate<Token, void(Result<Value>)>(start, token);
}

}  // namespace detail

// As Watch::next. The watch must outlive the operation. A terminal cancellation closes it.
template <class R, class Token>
auto async_next(Watch<R>& watch, Token&& token) {
  return detail::initiate_next<R, Watch<R>, Token>(watch, token);
}
// Likewise for a follower.
template <class E, class Token>
auto async_next(Follower<E>& follower, Token&& token) {
  return detail::initiate_next<CommittedEvent<E>, Follower<E>, Token>(follower, token);
}

}  // namespace shardbus

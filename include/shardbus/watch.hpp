// `Watch`: the result of a read-only method, now and whenever it changes. See
// lib/docs/frontend/watches.md.
#pragma once

#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "shardbus/codec.hpp"
#include "shardbus/message.hpp"

namespace shardbus {

// A watch whose values are bytes. It shows only committed state, never goes backwards, and skips
// the values that nobody asked for in time. It continues through moves and lost connections.
//
// Ownership: move-only; the destructor closes it. It may outlive its node or client.
// Threads: any, but only one `next` may wait at a time (invalid_argument).
// Errors end the watch, and every later `next` repeats them: those of the method, invalid_argument
// (it is not read-only), no_such_type, not_authorised, version_mismatch, stopped, cancelled.
class SHARDBUS_EXPORT RawWatch {
 public:
  // Copies the type, id, method and payload. Nothing is sent before the first `next`.
  RawWatch(std::shared_ptr<Messenger> via, const Outgoing& read);
  RawWatch(RawWatch&&) noexcept = default;
  RawWatch& operator=(RawWatch&& other) noexcept;
  ~RawWatch();

  // Calls back once, where ReplyCallback says: with the current value the first time, and then
  // with one that differs from the last.
  void next(ReplyCallback done);
  // Waits for that value. After timeout and would_deadlock, the watch stays usable.
  Result<std::string> next(milliseconds timeout = milliseconds::max());
  // Ends the watch, and a waiting `next`, with `cancelled`.
  void close();

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

namespace detail {

// Yields each `source.next()`, and ends after the first error.
template <class Source, class Item>
class NextIterator {
 public:
  explicit NextIterator(Source& source) : source_(&source), value_(source.next()) {}
  const Item& operator*() const { return *value_; }
  NextIterator& operator++() {
    *value_ ? void(value_.emplace(source_->next())) : value_.reset();
    return *this;
  }
  bool operator==(std::default_sentinel_t /*end*/) const { return !value_; }

 private:
  Source* source_;
  std::optional<Item> value_;
};

}  // namespace detail

// Made by EntityRef::watch. It is a RawWatch that decodes its values, and so can also give
// decode_failed. A range `for` yields each `Result<R>`, and ends after the first error.
template <class R>
class Watch {
 public:
  explicit Watch(RawWatch raw) : raw_(std::move(raw)) {}

  Result<R> next(milliseconds timeout = milliseconds::max()) {
    const Result<std::string> value = raw_.next(timeout);
    return value ? unpack<R>(*value) : Result<R>(value.error());
  }
  template <std::invocable<Result<R>> Done>
  void next(Done done) {
    raw_.next(ReplyCallback([done = std::move(done)](const ReplyView& reply) mutable {
      done(reply.ok() ? unpack<R>(reply.payload) : Result<R>(reply.status()));
    }));
  }
  void close() { raw_.close(); }

  using Iterator = detail::NextIterator<Watch, Result<R>>;
  Iterator begin() { return Iterator(*this); }
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

 private:
  RawWatch raw_;
};

}  // namespace shardbus

// Messages as bytes: what stands under the typed calls of entity_ref.hpp.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

#include "shardbus/export.hpp"
#include "shardbus/function.hpp"
#include "shardbus/status.hpp"

namespace shardbus {

using std::chrono::milliseconds;

// A message on its way out. Views are read during the call only.
struct Outgoing {
  std::string_view type;       // 1..64 bytes
  std::string_view id;         // 0..256 bytes, any
  std::string_view method;     // 1..128 bytes
  std::string_view payload;    // one msgpack value, or any bytes if both sides agree; may be empty
  std::string_view headers{};  // one msgpack map (PROTOCOL.md section 6.1), or empty
  bool from_entity = false;    // set by the library
  const std::stop_token* stop = nullptr;  // cancels an ask; see EntityRef::with_cancellation
};

// How an ask ended: a payload, or an error with a text. Views live as long as the callback runs.
struct ReplyView {
  Errc error = Errc::ok;
  std::string_view text;
  std::string_view payload;  // or the details of a rejection; opaque for other errors
  [[nodiscard]] bool ok() const { return error == Errc::ok; }
  [[nodiscard]] std::string_view cause() const { return detail::fields_of(error, payload).cause; }
  [[nodiscard]] Status status() const {
    return ok() ? Status() : Status(error, std::string(text), payload);
  }
  [[nodiscard]] static ReplyView of(const Status& failure) {
    return {failure.code(), failure.text(), failure.fields()};
  }
};

// Called exactly once: on a thread of the library, on one that waits in a blocking ask, or, where
// the outcome is known at once, within the call itself. Must not block and must not throw; what it
// throws in the library is caught and logged.
using ReplyCallback = UniqueFunction<void(const ReplyView&)>;

// Address of an asker: any node of the cluster can send an answer there. Serialised as
// [node, slot]; {0, 0} is nobody.
struct ReplyAddress {
  std::uint64_t node = 0;
  std::uint64_t slot = 0;
  [[nodiscard]] bool valid() const { return node != 0; }
  friend bool operator==(const ReplyAddress&, const ReplyAddress&) = default;
};

// Methods that the runtime handles for every entity.
inline constexpr std::string_view kActivateMethod = "$activate";
inline constexpr std::string_view kPassivateMethod = "$passivate";

// Default of every ask that names no timeout.
inline constexpr milliseconds kDefaultAskTimeout{5000};

// Sends messages for an EntityRef: a node, a client, or a handler's context. Calls that come from
// other threads faster than it sends wait in an inbox of 65,536 messages or 64 MiB; then they are
// refused (overloaded).
//
// Threads: safe from any. Delivery: at most once per call, in the order of the calls of one thread
// to one entity.
class SHARDBUS_EXPORT Messenger {
 public:
  virtual ~Messenger() = default;
  // Hands a one-way message over; does not wait for it to be handled. Once accepted, it is
  // delivered while its way is healthy; lib/docs/entities/guarantees.md lists the exceptions.
  // Errors: too_large, invalid_argument, overloaded (had no effect; tell it again later), stopped.
  virtual Status tell(const Outgoing& message) = 0;
  // Sends and calls back exactly once: with the reply, or with an error, at the deadline at latest.
  virtual void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) = 0;
  // Sends and waits; others' callbacks and handlers may run on this thread meanwhile. In a callback
  // or a handler that runs on a polling thread: would_deadlock.
  virtual Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) = 0;
  // Answers an asker whose address was handed on. A second answer to one address is dropped and
  // counted. Nodes only (invalid_argument from a client).
  virtual Status answer(const ReplyAddress& to, const ReplyView& reply) = 0;
};

}  // namespace shardbus

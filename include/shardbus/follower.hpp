// `Follower`: the committed events of one entity, once and in order. See lib/docs/state/events.md.
#pragma once

#include <vector>

#include "shardbus/watch.hpp"

namespace shardbus {

// A place in an entity's history: a revision, an event's cursor, "oldest" or "now".
class EventPosition {
 public:
  template <std::integral Revision>
  EventPosition(Revision revision) : text_(std::to_string(revision)) {}
  EventPosition(const char* text) : text_(text) {}
  EventPosition(std::string text) : text_(std::move(text)) {}

  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  std::string text_;
};

// Which events to read. By default they are the first ones.
struct HistoryQuery {
  std::optional<EventPosition> after{};   // forwards from here
  std::optional<EventPosition> before{};  // or backwards, with the newest first
  std::uint32_t limit = 100;              // up to 1,000
};

template <class E>
struct CommittedEvent {
  std::uint64_t revision = 0;
  E event{};
  std::string cursor{};       // to continue from; unlike a revision, it reveals a changed history
  std::int64_t time_ms = 0;   // Unix time of the commit, by the store's clock
  std::uint32_t version = 0;  // of the type when it was stored; no upgrade is applied
  std::shared_ptr<const void> memory{};  // of any views in `event`
};

// Its event is packed.
using RawEvent = CommittedEvent<std::string>;

// A follower whose events are bytes. It continues through moves, restarts and lost connections, and
// holds one page of events at most.
//
// Ownership: move-only; the destructor closes it. It may outlive its node or client.
// Threads: any, but only one `next` may wait at a time (invalid_argument).
// Errors end it, and every later `next` repeats them: history_expired, history_changed, too_large,
// invalid_argument, no_such_type, not_authorised, version_mismatch, stopped, cancelled.
class SHARDBUS_EXPORT RawFollower {
 public:
  // Nothing is sent before the first `next`, so "now" is the time of that.
  RawFollower(std::shared_ptr<Messenger> via, std::string_view type, std::string_view id,
              const EventPosition& after);
  RawFollower(RawFollower&&) noexcept = default;
  RawFollower& operator=(RawFollower&& other) noexcept;
  ~RawFollower();

  // Calls back once: where ReplyCallback says, or on this thread if the event is here already.
  // A callback may call `next` again, and the stack does not grow.
  void next(UniqueFunction<void(Result<RawEvent>)> done);
  // Waits for the event. After timeout and would_deadlock, the follower stays usable.
  Result<RawEvent> next(milliseconds timeout = milliseconds::max());
  // Ends the follower, and a waiting `next`, with `cancelled`.
  void close();

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

namespace detail {

struct RawEventPage {
  std::string next;  // a position
  std::vector<RawEvent> events;
};

// These two are the payload and the value of lib/wire/EVENTS.md. Errors: malformed.
SHARDBUS_EXPORT std::string pack_history_query(const HistoryQuery& query, bool resumes = false);
SHARDBUS_EXPORT Result<RawEventPage> unpack_event_page(std::string_view value);
SHARDBUS_EXPORT Result<RawEventPage> read_history(std::shared_ptr<Messenger> via,
                                                  std::string_view type, std::string_view id,
                                                  const HistoryQuery& query, milliseconds timeout);

// Refuses an event of another kind than the shape's, even if the fields are alike, and otherwise
// gives it the form in which `unpack` reads that shape. Errors: decode_failed.
SHARDBUS_EXPORT Status match_event_kind(const Shape& shape, std::string& event);

template <class E>
Result<CommittedEvent<E>> decode_event(Result<RawEvent> raw) {
  if (!raw) return raw.error();
  const Status matches = match_event_kind(shape_of<E>(), raw->event);
  const auto memory = std::make_shared<Result<E>>(matches ? unpack<E>(raw->event) : matches);
  Result<E>& event = *memory;
  if (!event) {
    return Status(event.error().code(),
                  "event " + std::to_string(raw->revision) + ": " + event.error().text());
  }
  return CommittedEvent<E>{raw->revision, std::move(*event), std::move(raw->cursor),
                           raw->time_ms,  raw->version,      memory};
}

template <class E>
Result<std::vector<CommittedEvent<E>>> decode_events(Result<RawEventPage> page) {
  if (!page) return page.error();
  std::vector<CommittedEvent<E>> events;
  for (RawEvent& raw : page->events) {
    Result<CommittedEvent<E>> event = decode_event<E>(std::move(raw));
    if (!event) return event.error();
    events.push_back(std::move(*event));
  }
  return events;
}

}  // namespace detail

// Made by EntityRef::follow. It is a RawFollower that decodes its events. For several kinds, use a
// std::variant that begins with the entity's StoredEvent, because that kind is stored without a
// name while it is the only one. An event that does not fit gives decode_failed, and is passed.
// A range `for` yields each Result, and ends after the first error.
template <class E>
class Follower {
 public:
  using Item = Result<CommittedEvent<E>>;

  explicit Follower(RawFollower raw) : raw_(std::move(raw)) {}

  Item next(milliseconds timeout = milliseconds::max()) {
    return detail::decode_event<E>(raw_.next(timeout));
  }
  template <std::invocable<Item> Done>
  void next(Done done) {
    raw_.next(UniqueFunction<void(Result<RawEvent>)>(
        [done = std::move(done)](Result<RawEvent> raw) mutable {
          done(detail::decode_event<E>(std::move(raw)));
        }));
  }
  void close() { raw_.close(); }

  auto begin() { return detail::NextIterator<Follower, Item>(*this); }
  [[nodiscard]] std::default_sentinel_t end() const { return {}; }

 private:
  RawFollower raw_;
};

}  // namespace shardbus

#include "runtime/watch/feed_table.hpp"

#include "wire/outgoing.hpp"

namespace shardbus::runtime {
namespace {

constexpr Duration kSweep = milliseconds(200);
// While a session has no room for a value. A sweep visits every waiter, so many make it rarer.
constexpr Duration kSweepPerWaiter = std::chrono::microseconds(2);
constexpr Duration kSweepForRoom = milliseconds(10);
// A feed outlives its last waiter, who is probably about to ask again.
constexpr Duration kLinger = std::chrono::seconds(2);
// Shorter than the life of an idle session without a handshake.
constexpr milliseconds kLongestWait{45'000};
constexpr std::string_view kTooManyWatches =
    "this node has 262144 waiting watchers or 256 MiB of watched values; close some, or add nodes";

}  // namespace

std::size_t FeedTable::bytes_of(const Key& key) {
  constexpr std::size_t kOverhead = 1536;
  return kOverhead + 2 * (key.id.size() + key.payload.size());
}

void FeedTable::add(std::uint64_t shard, const wire::Message& ask, Waiter waiter) {
  const auto request = wire::parse_watch_request(ask.payload);
  const bool from_client = ask.type == wire::kWatch;
  if (from_client && ask.method != wire::kWatchNext)
    return answer(waiter, {Errc::no_such_method, ask.method, {}});
  if (!request || request->reads_events() || (!from_client && request->type != ask.type)) {
    return answer(waiter, {Errc::invalid_argument,
                           "a watch needs a type and a method whose names do not start with $, "
                           "and a payload of at most 1043968 bytes",
                           {}});
  }
  if (callers_.closed()) return answer(waiter, {Errc::not_ready, "the node stops", {}});
  // Clients differ in how they write that there is no payload.
  const Key key{shard, std::string(ask.id), std::string(request->type),
                std::string(request->method),
                std::string(request->payload.empty() ? "\xc0" : request->payload)};
  auto found = entries_.find(key);
  if (waiters_ >= kWaitersMax ||
      (found == entries_.end() && bytes_ + bytes_of(key) + wire::kWatchedBytesMax > kBytesMax))
    return answer(waiter, {Errc::overloaded, kTooManyWatches, {}});
  if (found == entries_.end()) {
    // The two tables of a node never use the same number.
    const std::uint64_t number = 2 * ++feeds_ + (from_client ? 1 : 0);
    found = entries_.emplace(key, make_entry(key, {context_.self().value, number})).first;
    bytes_ += bytes_of(key);
  }
  Entry& entry = *found->second;
  if (auto replaced = entry.feed.take(waiter.name)) entry.dismissed.push_back(std::move(*replaced));
  waiter.cursor = wire::parse_watch_cursor(request->cursor);
  waiter.until = context_.now + std::min(milliseconds(ask.time_left_ms) * 3 / 4, kLongestWait);
  next_sweep_ = std::min(next_sweep_, waiter.until);
  entry.feed.add(std::move(waiter));
  entry.used = context_.now;
  ++waiters_;
  touch(entry);
}

void FeedTable::send(Entry& entry, std::uint64_t read, const Outgoing& ask, milliseconds timeout,
                     OnReply done) {
  wire::Message message =
      wire::message_of(ask, wire::Kind::ask, 0, static_cast<std::uint32_t>(timeout.count()));
  auto on_reply = [this, weak = entry.weak_from_this(), read,
                   done = std::move(done)](const ReplyView& reply) {
    const std::shared_ptr<Entry> alive = weak.lock();
    if (!alive || alive->ending || !alive->feed.is_open(read)) return;
    reply.ok() ? done(*alive, reply) : end(*alive, reply.status());
  };
  const Time deadline = context_.recent() + timeout;
  const bool asks_owner = ask.method == wire::kWatch;
  const std::uint64_t slot = asks_owner
                                 ? router_.submit_ask(message, deadline, std::move(on_reply))
                                 : router_.submit_local_ask(message, deadline, std::move(on_reply));
  if (Asks::Ask* const open = asks_.slots().find(slot)) {
    open->origin.background = true;
    open->origin.admin = asks_owner;
  }
}

void FeedTable::end_read(Entry& entry, std::optional<std::string_view> value) {
  if (value && value->size() > wire::kWatchedBytesMax) {
    return end(entry, {Errc::too_large, "the value has " + std::to_string(value->size()) +
                                            " bytes, and a watch carries 1043968; return less"});
  }
  const std::size_t bytes = value ? bytes_ - entry.feed.value().size() + value->size() : bytes_;
  if (bytes > kBytesMax) return end(entry, {Errc::overloaded, std::string(kTooManyWatches)});
  bytes_ = bytes;
  entry.feed.end_read(value);
  touch(entry);
}

void FeedTable::end(Entry& entry, Status why) {
  entry.ending = std::move(why);
  bytes_ -= bytes_of(entry.key) + entry.feed.value().size();
  dismiss(entry, [](const Waiter&) { return true; });
  touch(entry);
  entries_.erase(entry.key);
}

void FeedTable::close() {
  callers_.close();
  while (!entries_.empty()) end(*entries_.begin()->second, {Errc::not_ready, "the node stops"});
}

void FeedTable::touch(Entry& entry) {
  if (!std::exchange(entry.touched, true)) touched_.push_back(entry.shared_from_this());
}

void FeedTable::dismiss(Entry& entry, const core::Feed::Filter& filter) {
  for (Waiter& waiter : entry.feed.take_if(filter)) entry.dismissed.push_back(std::move(waiter));
  if (!entry.dismissed.empty()) touch(entry);
}

void FeedTable::cancel(Entry& entry, const core::Feed::Name& name) {
  const auto waiter = entry.feed.take(name);
  if (!waiter) return;
  --waiters_;
  answer(*waiter, {Errc::cancelled, {}, {}});
}

void FeedTable::step() {
  for (const std::shared_ptr<Entry>& entry : std::exchange(touched_, {})) {
    entry->touched = false;
    serve(*entry);
    if (!entry->ending) advance(*entry);
  }
}

void FeedTable::serve(Entry& entry) {
  for (const Waiter& waiter : std::exchange(entry.dismissed, {})) {
    --waiters_;
    answer_without_value(waiter, entry.ending.value_or(Status()));
  }
  const core::Feed::Filter has_room = [this](const Waiter& waiter) {
    return callers_.has_room(waiter);
  };
  std::string payload;
  std::uint64_t encoded = 0;  // the hash of the value in it
  core::Feed::Name last;
  while (const auto waiter = entry.feed.take_due(last, has_room)) {
    --waiters_;
    last = waiter->name;
    if (waiter->gets_value && std::exchange(encoded, waiter->cursor.hash) != waiter->cursor.hash)
      payload = wire::packed(wire::WatchAnswer{wire::packed(waiter->cursor), entry.feed.value()});
    waiter->gets_value ? answer(*waiter, {Errc::ok, {}, payload})
                       : answer_without_value(*waiter, {});
  }
  if (entry.feed.has_due())
    next_sweep_ = std::min(
        next_sweep_, context_.now + kSweepForRoom + kSweepPerWaiter * static_cast<int>(waiters_));
}

void FeedTable::answer_without_value(const Waiter& waiter, const Status& why) {
  if (why.ok())
    return answer(waiter,
                  {Errc::ok, {}, wire::packed(wire::WatchAnswer{wire::packed(waiter.cursor)})});
  callers_.fail(waiter, ReplyView::of(why), waiter.cursor.hash != 0);
}

void FeedTable::tick() {
  if (context_.now < next_deadline()) return;
  next_sweep_ = context_.now + kSweep;
  const core::Feed::Filter is_over = [this](const Waiter& waiter) {
    return waiter.until <= context_.now || !callers_.is_there(waiter);
  };
  for (auto at = entries_.begin(); at != entries_.end();) {
    Entry& entry = *(at++)->second;
    if (entry.feed.size() > 0) entry.used = context_.now;
    dismiss(entry, is_over);
    if (entry.feed.has_due()) touch(entry);
    if (entry.used + kLinger <= context_.now) end(entry, {});
  }
}

}  // namespace shardbus::runtime

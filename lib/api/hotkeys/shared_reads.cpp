#include "api/hotkeys/shared_reads.hpp"

#include <algorithm>
#include <exception>
#include <utility>

#include "api/reply_source.hpp"
#include "base/delay.hpp"
#include "transport/now.hpp"
#include "wire/headers.hpp"

namespace shardbus::detail {
namespace {

constexpr std::size_t kWaitingBytesMax = std::size_t{64} << 20;
// A timer cannot be cancelled, so this is how long one may outlive its flight.
constexpr milliseconds kLongestTimer{250};
// One caller must not cancel what others are waiting for.
const std::stop_token kNeverStopped;
constexpr Outgoing kTimerAsk{kDelayType, "", "read-cache", {}, {}, false, &kNeverStopped};

// With their lengths, so that the key of one entity is no prefix of another's.
std::string key_of(std::initializer_list<std::string_view> parts) {
  std::string key;
  for (const std::string_view part : parts) {
    key.append(std::to_string(part.size())).append(1, ':').append(part);
  }
  return key;
}

// A caller that reads again from each callback would nest without end, and hold up its thread until
// the reply expires. Every so often a timer unwinds it.
void answer_hit(Messenger& via, ReplyStore::Reply reply, ReplyCallback done) {
  constexpr int kDeepest = 64;
  thread_local int depth = 0;
  if (depth >= kDeepest) {
    return via.ask(kTimerAsk, milliseconds(1),
                   [reply = std::move(reply), done = std::move(done)](const ReplyView& t) mutable {
                     done(t.error == Errc::expired ? ReplyView{Errc::ok, {}, *reply} : t);
                   });
  }
  struct Nested {
    Nested() { ++depth; }
    ~Nested() { --depth; }
  } const nested;
  done({Errc::ok, {}, *reply});
}

// A callback that throws must not cost the other callers their reply.
template <class Waiters>
void answer_all(Waiters& waiters, const ReplyView& reply) {
  std::exception_ptr thrown;
  for (auto& waiter : waiters) {
    try {
      if (waiter.done) waiter.done(reply);
    } catch (...) {
      thrown = std::current_exception();
    }
  }
  if (thrown) std::rethrow_exception(thrown);
}

bool is_out_of_time(Errc error) {
  return error == Errc::timeout || error == Errc::expired;
}

// It may be about the node, client or handler that sent the ask, and not about the entity.
bool is_about_sender(Errc error) {
  return error == Errc::stopped || error == Errc::not_ready || error == Errc::call_cycle;
}

// A moving shard holds back other callers' reads until its handlers end, and lets only their own
// calls through. Any handler of the type may be in the target's shard.
bool needs_own_ask(std::string_view type, std::string_view headers) {
  if (headers.empty()) return false;
  const wire::CallChain chain = wire::parse_chain(wire::parse_headers(headers).chain);
  return std::ranges::find(chain, type, &wire::ChainLink::type) != chain.end();
}

}  // namespace

void SharedReads::read(const std::shared_ptr<Messenger>& via, const Outgoing& message,
                       milliseconds timeout, ReplyCallback done) {
  join(key_of({message.type, message.id, reply_source_of(*via), message.method, message.payload}),
       message,
       {via, std::string(message.headers), message.from_entity, transport::now() + timeout,
        std::move(done)});
}

void SharedReads::join(const std::string& key, const Outgoing& message, Waiter waiter) {
  std::unique_lock lock(mutex_);
  const Time now = transport::now();
  if (ReplyStore::Reply reply = store_.find(key, now)) {
    ++stats_.hits;
    lock.unlock();
    return answer_hit(*waiter.via, std::move(reply), std::move(waiter.done));
  }
  const auto found = joinable_.find(key);
  const bool first = found == joinable_.end() || needs_own_ask(message.type, waiter.headers);
  const std::size_t bytes = waiter.headers.size() + (first ? 2 * key.size() : 0);
  if (waiters_ >= options_.max_waiters || waiting_bytes_ + bytes > kWaitingBytesMax) {
    lock.unlock();
    return waiter.done({Errc::overloaded,
                        "too many reads wait for a reply; try again later, or raise "
                        "ReadCacheOptions::max_waiters",
                        {}});
  }
  FlightPtr flight = first ? nullptr : found->second;
  if (first) {
    Outgoing own = message;
    // A method that cannot be watched would otherwise never be cached, without an error.
    const std::string headers =
        options_.watch ? wire::with_text_header(waiter.headers, "$read", {}) : waiter.headers;
    own.headers = headers;
    own.stop = &kNeverStopped;
    own.from_entity = waiter.from_entity;
    // Within a millisecond, the first caller's deadline is the flight's, and needs no timer.
    const Time least = now + options_.shared_timeout;
    const Time deadline = waiter.deadline + milliseconds(1) < least ? least : waiter.deadline;
    flight = std::make_shared<Flight>(Flight{key, KeptMessage(own), waiter.via, deadline});
    joinable_.emplace(key, flight);
  }
  ++(first ? stats_.asks : stats_.shared);
  ++waiters_;
  waiting_bytes_ += bytes;
  const Time deadline = waiter.deadline;
  flight->waiters.emplace(deadline, std::move(waiter));
  lock.unlock();
  if (first) {
    flight->via->ask(
        flight->message.to(flight->message.id),
        std::max(time_until(flight->deadline), milliseconds(1)),
        [self = shared_from_this(), flight](const ReplyView& got) { self->finish(flight, got); });
  }
  if (deadline < flight->deadline) watch_deadlines(flight);
}

void SharedReads::finish(const FlightPtr& flight, const ReplyView& reply) {
  std::unique_lock lock(mutex_);
  if (std::exchange(flight->ended, true)) return;
  const Time now = transport::now();
  std::shared_ptr<WatchPoller> poller;
  const auto listed = joinable_.find(flight->key);
  if (listed != joinable_.end() && listed->second == flight) {
    joinable_.erase(listed);
    if (reply.ok() && options_.watch) {
      poller = std::make_shared<WatchPoller>(flight->via, flight->message.to(flight->message.id),
                                             WatchPoller::OnOutage::fail);
      store_.put(flight->key, reply.payload, kNever,
                 {poller.get(), [poller](void*) { poller->stop(); }});
    } else if (reply.ok() && options_.ttl.count() > 0) {
      store_.put(flight->key, reply.payload, now + options_.ttl);
    }
  }
  waiting_bytes_ -= 2 * flight->key.size();
  std::vector<Waiter> waiters = take_waiters(*flight, kNever);
  const auto dropped = store_.take_dropped();
  lock.unlock();
  if (poller) follow(flight->key, poller);
  // The most patient first: it sets the deadline of the next flight.
  for (auto waiter = waiters.rbegin(); !reply.ok() && waiter != waiters.rend(); ++waiter) {
    const bool patient = is_out_of_time(reply.error) && waiter->deadline > flight->deadline;
    const bool other = is_about_sender(reply.error) && waiter->via != flight->via &&
                       !std::exchange(waiter->resent, true);
    if ((patient || other) && waiter->deadline > now + milliseconds(1))
      join(flight->key, flight->message.to(flight->message.id), std::move(*waiter));
  }
  answer_all(waiters, reply);
}

// The watch begins after the stored reply was read, so none of its values is older.
void SharedReads::follow(const std::string& key, const std::shared_ptr<WatchPoller>& poller) {
  poller->next([weak = weak_from_this(), key, poller](const ReplyView& got) {
    const std::shared_ptr<SharedReads> self = weak.lock();
    if (!self) return;
    std::unique_lock lock(self->mutex_);
    const bool kept = self->store_.refresh(key, poller.get(),
                                           got.ok() ? std::optional(got.payload) : std::nullopt);
    const auto dropped = self->store_.take_dropped();
    lock.unlock();
    if (kept) self->follow(key, poller);
  });
}

// Only waiters that give up before the flight does need a timer, and they share it.
void SharedReads::watch_deadlines(const FlightPtr& flight) {
  std::unique_lock lock(mutex_);
  if (flight->waiters.empty()) return;
  const Time earliest = flight->waiters.begin()->first;
  if (earliest >= flight->deadline || earliest >= flight->timer) return;
  const Time timer = flight->timer = std::min(earliest, transport::now() + kLongestTimer);
  lock.unlock();
  flight->via->ask(kTimerAsk, std::max(time_until(timer), milliseconds(1)),
                   [self = shared_from_this(), flight, timer](const ReplyView& reply) {
                     if (reply.error == Errc::expired) return self->expire(flight, timer);
                     self->finish(flight, reply);
                   });
}

void SharedReads::expire(const FlightPtr& flight, Time timer) {
  std::unique_lock lock(mutex_);
  if (flight->timer == timer) flight->timer = kNever;
  std::vector<Waiter> late = take_waiters(*flight, std::max(timer, transport::now()));
  lock.unlock();
  watch_deadlines(flight);
  answer_all(late, {Errc::timeout, "no reply to the shared ask came before the deadline", {}});
}

std::vector<SharedReads::Waiter> SharedReads::take_waiters(Flight& flight, Time until) {
  std::vector<Waiter> taken;
  auto at = flight.waiters.begin();
  for (; at != flight.waiters.end() && at->first <= until; at = flight.waiters.erase(at)) {
    waiting_bytes_ -= at->second.headers.size();
    taken.push_back(std::move(at->second));
  }
  waiters_ -= taken.size();
  return taken;
}

void SharedReads::invalidate(std::string_view type, std::string_view id) {
  forget(key_of({type, id}));
}

void SharedReads::forget(std::string_view prefix) {
  std::vector<FlightPtr> detached;  // destroyed after the lock is released
  std::vector<ReplyStore::Source> dropped;
  const std::lock_guard lock(mutex_);
  store_.erase_prefix(prefix);
  dropped = store_.take_dropped();
  auto at = joinable_.lower_bound(prefix);
  for (; at != joinable_.end() && at->first.starts_with(prefix); at = joinable_.erase(at)) {
    detached.push_back(std::move(at->second));
  }
}

ReadCacheStats SharedReads::stats() const {
  const std::lock_guard lock(mutex_);
  ReadCacheStats stats = stats_;
  stats.entries = store_.entries();
  stats.bytes = store_.bytes();
  return stats;
}

}  // namespace shardbus::detail

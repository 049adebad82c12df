// Answers reads from stored replies, or from one ask in flight for all identical reads.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "api/hotkeys/relay.hpp"
#include "api/hotkeys/reply_store.hpp"
#include "api/watch_poller.hpp"
#include "shardbus/read_cache.hpp"

namespace shardbus::detail {

// Threads: any. The lock is never held over a call to a messenger or a callback.
class SharedReads : public std::enable_shared_from_this<SharedReads> {
 public:
  explicit SharedReads(const ReadCacheOptions& options)
      : options_(options), store_(options.max_entries, options.max_bytes) {}

  // `message` and `timeout` must be valid.
  void read(const std::shared_ptr<Messenger>& via, const Outgoing& message, milliseconds timeout,
            ReplyCallback done);
  void invalidate(std::string_view type, std::string_view id);
  void clear() { forget({}); }
  [[nodiscard]] ReadCacheStats stats() const;

 private:
  struct Waiter {
    std::shared_ptr<Messenger> via;
    std::string headers;
    bool from_entity = false;
    Time deadline;
    ReplyCallback done;
    bool resent = false;  // after an error that was another caller's
  };
  struct Flight {
    std::string key;
    KeptMessage message;
    std::shared_ptr<Messenger> via;
    Time deadline;
    std::multimap<Time, Waiter> waiters{};  // by deadline
    Time timer = kNever;                    // when the earliest pending timer fires
    bool ended = false;
  };
  using FlightPtr = std::shared_ptr<Flight>;

  void join(const std::string& key, const Outgoing& message, Waiter waiter);
  void finish(const FlightPtr& flight, const ReplyView& reply);
  void follow(const std::string& key, const std::shared_ptr<WatchPoller>& poller);
  void watch_deadlines(const FlightPtr& flight);
  void expire(const FlightPtr& flight, Time timer);
  void forget(std::string_view prefix);
  // With the lock held.
  std::vector<Waiter> take_waiters(Flight& flight, Time until);

  const ReadCacheOptions options_;
  mutable std::mutex mutex_;  // guards the rest, and the waiters, timer and end of each flight
  ReplyStore store_;
  std::map<std::string, FlightPtr, std::less<>> joinable_;
  std::size_t waiters_ = 0;
  std::size_t waiting_bytes_ = 0;
  ReadCacheStats stats_;
};

}  // namespace shardbus::detail

// A Store that runs its calls on a fixed set of threads, with a pool of sessions.
#pragma once

#include "store/drivers.hpp"
#include "store/history.hpp"
#include "store/session_store.hpp"

namespace shardbus::store {

// Calls that share a queue and its threads.
struct Lane {
  std::uint32_t threads = 1;
  std::vector<CallKind> kinds{};  // the first lane also takes those that no lane lists
};

// What a driver provides. Threads: safe from any.
class SessionSource {
 public:
  virtual ~SessionSource() = default;
  // Blocks for a limited time. Throws ResultError.
  virtual std::shared_ptr<Session> connect() = 0;
  // Makes every running and future call fail promptly.
  virtual void interrupt() = 0;
  [[nodiscard]] virtual Description describe() const = 0;
};

struct PoolOptions {
  std::vector<Lane> lanes;
  milliseconds timeout{};
  bool read_only = false;
  LogSink log{};
  std::shared_ptr<History> history{};  // null: the database cannot fail over
  std::string lineage{};               // see DriverOptions
  BreakerOptions breaker{};
};

// Connects once, and throws ResultError if that fails.
std::shared_ptr<Store> open_pooled(std::unique_ptr<SessionSource> source,
                                   const PoolOptions& options);

}  // namespace shardbus::store

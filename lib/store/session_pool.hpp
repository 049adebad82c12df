// Lends sessions, reconnects with backoff, and is the circuit breaker.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "store/pooled_store.hpp"

namespace shardbus::store {

// It opens a session only for a call that finds none. A renewal takes whichever comes first, a
// returned session or a new one. Threads: safe from any.
class SessionPool {
 public:
  using Clock = std::chrono::steady_clock;

  SessionPool(std::unique_ptr<SessionSource> source, const PoolOptions& options);
  // Call `close` first, or this waits for a connection attempt.
  ~SessionPool();

  // While the breaker is open this fails at once, except for one attempt after each backoff.
  Status run(Call& call, bool may_repeat = true);
  // Closes the sessions beyond this number as they become idle.
  void keep_at_most(std::uint32_t sessions);
  // Closes the sessions that no call has needed since the last time, but keeps one.
  void close_unused();
  void close();
  [[nodiscard]] Health health() const;
  [[nodiscard]] Description describe() const { return source_->describe(); }

 private:
  using Lock = std::unique_lock<std::mutex>;

  Result<std::shared_ptr<Session>> borrow(bool urgent);
  Result<std::shared_ptr<Session>> take(Lock& lock, bool urgent);
  void connect(Lock& lock);
  bool connect_in_background();

  std::unique_ptr<SessionSource> source_;
  milliseconds timeout_;
  BreakerOptions breaker_;
  LogSink log_;
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::shared_ptr<Session>> idle_;
  std::uint32_t lent_ = 0;
  std::uint32_t most_lent_ = 0;  // since `close_unused`
  std::uint32_t urgent_ = 0;     // renewals that wait for a session
  std::uint32_t kept_max_ = UINT32_MAX;
  std::uint32_t connecting_ = 0;
  std::uint64_t failures_ = 0;  // to connect, in a row
  milliseconds backoff_{0};
  Clock::time_point next_attempt_{};
  std::string last_error_;
  bool available_ = true;
  bool closed_ = false;
  bool dialling_ = false;
  std::thread dialer_;
};

}  // namespace shardbus::store

// One connection pool, with its circuit breaker, for each database of the directory.
#pragma once

#include <condition_variable>
#include <mutex>

#include "store/databases/directory_table.hpp"
#include "store/history.hpp"
#include "store/session_store.hpp"

namespace shardbus::store::databases {

// Each added database is opened on a thread of its own, which `close` does not wait for.
// Threads: safe from any.
class Pools : public std::enable_shared_from_this<Pools> {
 public:
  // `history` is the one that `first` was opened with.
  Pools(std::shared_ptr<Store> first, std::shared_ptr<History> history, DriverOptions options,
        LogSink log);

  // Starts opening those that are not open at their URL, and closing those that were removed
  // or that a restore has replaced. Gives the open ones their pool size.
  void connect(const std::vector<Database>& databases);
  // Shows the open ones that their first database is still this one; see pairing.hpp.
  void advance_pairings();
  // Until each of those attempts has ended. The limit applies to the databases that do not answer.
  void await(milliseconds limit);
  // Ends the open calls. Not from one of their callbacks.
  void close();
  // It does nothing once the pools are closed.
  void log(LogLevel level, std::string_view event, std::string_view text);

  // Ascending, without removed databases. The first is always among them.
  [[nodiscard]] std::vector<std::uint32_t> numbers() const;
  // Of the server that the first database's pool has admitted last; 0 if it is read-only.
  [[nodiscard]] std::uint64_t first_run() const { return first_history_->run(); }
  // One that is not open fails every call. Keep it only for the length of a call.
  [[nodiscard]] std::shared_ptr<SessionStore> at(std::uint32_t number) const;

  // Runs `work(Connection&)` on a connection of the pool.
  template <class T, class Work>
  void run(std::uint32_t number, CallKind kind, Work work, Store::Done<T> done) const {
    at(number)->submit(std::make_shared<SqlCall<T, Work>>(kind, std::move(work), std::move(done)));
  }

 private:
  template <class T, class Work>
  class SqlCall final : public Call {
   public:
    SqlCall(CallKind kind, Work work, Store::Done<T> done)
        : Call(kind, 0), work_(std::move(work)), done_(std::move(done)) {}
    void finish(Status status) override {
      auto done = std::move(done_);
      done(status.ok() ? Result<T>(std::move(result_)) : Result<T>(std::move(status)));
    }

   private:
    void execute(Session& session) override { result_ = work_(*session.server()); }

    Work work_;
    Store::Done<T> done_;
    T result_{};
  };

  struct Slot {
    std::shared_ptr<SessionStore> store{};
    std::string url{};       // of `store`
    std::string identity{};  // likewise
    std::string error = "connecting";
    bool opening = false;
    bool answered = false;  // the attempt has reached it, and is checking a new first server
    bool removed = false;
    bool pairing = false;  // its mark is being advanced
    std::shared_ptr<History> history = std::make_shared<History>();
  };

  void open(std::uint32_t number, const Database& database, std::shared_ptr<History> history);
  void require_pairing(std::uint32_t number, const Database& database,
                       const DriverOptions& options);
  void advance_pairing_of(std::uint32_t number, const std::string& identity);
  void retire(std::uint32_t number);
  void end_retired(std::shared_ptr<SessionStore> pool);

  const DriverOptions options_;
  const std::string first_identity_;
  const std::shared_ptr<History> first_history_;
  std::atomic<std::uint64_t> first_run_{0};
  std::mutex log_mutex_;
  LogSink log_;  // empty once closed, as its node may be gone
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<Slot> slots_;
  std::uint32_t retiring_ = 0;  // pools that have left their slots, and may still have open calls
  bool closed_ = false;
};

// Errors: invalid_argument, thrown as ResultError.
DriverOptions options_for(const Database& database, DriverOptions first);
// For a tool's own connection to a first database. Errors: likewise.
DriverOptions options_for_first(const StoreOptions& first, const std::string& cluster);
void require_identity(const Database& database, const std::string& identity);

}  // namespace shardbus::store::databases

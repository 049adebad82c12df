// A libpq connection on which every wait is limited. Errors are thrown as ResultError.
#pragma once

#include <libpq-fe.h>

#include <map>
#include <span>

#include "store/drivers.hpp"
#include "store/sql_rows.hpp"

namespace shardbus::store::postgresql {

// The cause of store_unavailable when the database no longer has the shard.
inline constexpr std::string_view kCauseShardMoved = "shard_moved";

struct Release {
  void operator()(PGconn* connection) const { PQfinish(connection); }
  void operator()(PGresult* result) const { PQclear(result); }
  void operator()(PQconninfoOption* options) const { PQconninfoFree(options); }
};
using Handle = std::unique_ptr<PGconn, Release>;
using ResultHandle = std::unique_ptr<PGresult, Release>;

// A message of libpq or the server, as one line of valid text.
std::string one_line(const char* message);

// A binary result, positioned before its first row.
class Rows final : public SqlRow {
 public:
  explicit Rows(ResultHandle result) : result_(std::move(result)) {}

  bool next() { return ++row_ < PQntuples(result_.get()); }
  [[nodiscard]] bool is_null(int column) const override;
  [[nodiscard]] std::int64_t i64(int column) const override;
  [[nodiscard]] std::string_view view(int column) const override;

 private:
  ResultHandle result_;
  int row_ = -1;
};

// What the server said while a statement ran.
struct Notices {
  milliseconds work{0};       // that it announced
  bool unreplicated = false;  // it committed, and gave up waiting for a synchronous standby
};

// Threads: one at a time.
class Connection {
 public:
  // Every wait fails once `stop_descriptor` is readable.
  Connection(Handle handle, const DriverOptions& options, int stop_descriptor);
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // `sql` is a literal: its address names the statement. Numbers are sent as bigint.
  Rows query(const char* sql, SqlValues values = {});
  // For a SELECT with many lookups. A prepared one may keep a plan from when its tables were small.
  Rows query_with_new_plan(const char* sql, SqlValues values);
  // Calls a procedure, and moves to its result. $1 is how long it may wait for a lock.
  Rows call(const char* sql, SqlValues values) { return call_with(sql, values); }
  Rows call_with(const char* sql, std::span<const SqlValue> values);
  // Gives the result of the last statement. Its values are text, so only `view` can read them.
  Rows script(const char* sql);
  // Passes on each row as it arrives. `sql` may be any string. If `each` throws, the connection is
  // closed.
  void stream(const std::string& sql, SqlValues values,
              const std::function<void(const SqlRow&)>& each);
  // After a script that ends with COPY FROM STDIN. `bytes` is how many were sent.
  void send_copy(std::string_view data);
  void end_copy(std::size_t bytes);

  // From now on, `query` and `call` fail with SB003 in any other run of the server (history.hpp).
  // The check is part of each statement, because a pooler hides reconnections.
  void require_run(std::uint64_t run);
  // That check as an SQL expression whose value is 0, for a `script`.
  [[nodiscard]] std::string run_check() const { return guard_.empty() ? "0" : guard_; }
  // Allows each wait to take this much longer than the timeout.
  void set_grace(milliseconds grace) { grace_ = grace; }
  [[nodiscard]] bool connected();
  [[nodiscard]] std::string host() const {
    return std::string(PQhost(handle_.get())) + ":" + PQport(handle_.get());
  }
  // As announced at the login. A pooler makes one up.
  [[nodiscard]] int server_process() const { return PQbackendPID(handle_.get()); }
  // Whether the server has the setting transaction_timeout.
  [[nodiscard]] bool times_transactions() const {
    return PQserverVersion(handle_.get()) >= 170'000;
  }
  void close() { handle_.reset(); }
  // The SQLSTATE of the last statement; empty unless the server refused it.
  [[nodiscard]] const std::string& error_state() const { return state_; }

 private:
  Rows execute(const char* sql, const std::vector<SqlValue>& values, milliseconds work,
               bool prepares = true);
  const char* prepared_name(const char* sql);
  [[nodiscard]] std::string guarded(std::string sql) const;
  void flush(int queued);
  ResultHandle exchange(int queued, milliseconds work,
                        const std::function<void(const SqlRow&)>& each = {});
  void wait(short events, milliseconds work);
  void check(const PGresult* result);
  [[noreturn]] void lose(const std::string& reason);

  Handle handle_;
  const DriverOptions& options_;
  int stop_descriptor_;
  std::map<const char*, std::string> prepared_;
  bool may_prepare_ = true;
  bool oversized_ = false;
  milliseconds grace_{0};
  Notices notices_;
  std::string state_;
  std::string guard_;  // an SQL expression; empty: none
};

// As the text of a parameter.
template <class Numbers>
std::string sql_array_of(const Numbers& numbers) {
  std::string text;
  for (const auto number : numbers) text += (text.empty() ? "" : ",") + std::to_string(number);
  return "{" + text + "}";
}

}  // namespace shardbus::store::postgresql

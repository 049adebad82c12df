// A SQLite connection with cached statements. Errors are thrown as ResultError.
#pragma once

#include <sqlite3.h>

#include <atomic>
#include <map>
#include <span>

#include "store/drivers.hpp"
#include "store/sql_rows.hpp"
#include "store/sqlite/checkpointer.hpp"

namespace shardbus::store::sqlite {

class Connection;

// A running statement, positioned before its first row.
class Rows final : public SqlRow {
 public:
  Rows(Connection& connection, sqlite3_stmt* statement)
      : connection_(connection), statement_(statement) {}
  ~Rows() override { sqlite3_reset(statement_); }
  Rows(const Rows&) = delete;
  Rows& operator=(const Rows&) = delete;

  bool next();
  [[nodiscard]] bool is_null(int column) const override;
  [[nodiscard]] std::int64_t i64(int column) const override;
  [[nodiscard]] std::string_view view(int column) const override;

 private:
  Connection& connection_;
  sqlite3_stmt* statement_;
};

// Threads: one at a time, except for `interrupt`.
class Connection {
 public:
  explicit Connection(const DriverOptions& options);

  // `sql` is a literal: its address names the statement. The values must outlive the rows.
  Rows query(const char* sql, SqlValues values = {}) { return query_with(sql, values); }
  Rows query_with(const char* sql, std::span<const SqlValue> values);
  // Returns the number of changed rows.
  std::int64_t run(const char* sql, SqlValues values = {});
  // The first column of the first row, or 0.
  std::int64_t number(const char* sql, SqlValues values = {});
  void script(const char* sql);

  // For the writer, once the file has a log. Until then the next two do nothing; see Checkpointer.
  void manage_log();
  void reserve_pages(std::int64_t committed);
  void trim_log(bool at_any_size);

  void checkpoint_on_close(bool enabled);
  // SQLite would go on committing to a deleted file.
  void check_not_moved();
  void interrupt() { interrupted_ = true; }
  [[nodiscard]] sqlite3* handle() const { return database_.get(); }
  [[noreturn]] void raise(int code) const;

 private:
  struct Close {
    void operator()(sqlite3* database) const { sqlite3_close(database); }
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
  };

  bool wait_for_lock(int attempts);

  const DriverOptions& options_;
  bool had_log_ = false;
  bool trimming_ = false;
  std::atomic<bool> interrupted_ = false;
  std::unique_ptr<sqlite3, Close> database_;
  std::map<const char*, std::unique_ptr<sqlite3_stmt, Close>> statements_;
  std::optional<Checkpointer> checkpointer_;
};

// Rolls back unless it was committed. Every write needs one, as its end keeps the log small.
class Transaction {
 public:
  enum class Mode : std::uint8_t { read, write };

  Transaction(Connection& connection, Mode mode);
  ~Transaction();
  Transaction(const Transaction&) = delete;
  Transaction& operator=(const Transaction&) = delete;

  void commit();

 private:
  void roll_back();

  Connection& connection_;
  Mode mode_;
  std::int64_t pages_before_ = 0;
  bool committed_ = false;
};

}  // namespace shardbus::store::sqlite

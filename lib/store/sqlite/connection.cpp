#include "store/sqlite/connection.hpp"

#include <unistd.h>

#include <thread>

namespace shardbus::store::sqlite {
namespace {

int bind_value(sqlite3_stmt* statement, int index, const SqlValue& value) {
  if (value.kind == SqlValue::Kind::null) return sqlite3_bind_null(statement, index);
  if (value.kind == SqlValue::Kind::number) {
    return sqlite3_bind_int64(statement, index, value.number);
  }
  return sqlite3_bind_blob64(statement, index, value.bytes.data(), value.bytes.size(),
                             SQLITE_STATIC);
}

}  // namespace

bool Rows::next() {
  const int code = sqlite3_step(statement_);
  if (code != SQLITE_ROW && code != SQLITE_DONE) connection_.raise(code);
  return code == SQLITE_ROW;
}

bool Rows::is_null(int column) const {
  return sqlite3_column_type(statement_, column) == SQLITE_NULL;
}

std::int64_t Rows::i64(int column) const {
  return sqlite3_column_int64(statement_, column);
}

std::string_view Rows::view(int column) const {
  const auto* data = static_cast<const char*>(sqlite3_column_blob(statement_, column));
  return {data, static_cast<std::size_t>(sqlite3_column_bytes(statement_, column))};
}

Connection::Connection(const DriverOptions& options) : options_(options) {
  // Even for a reader: a connection opened read-only leaves its -wal and -shm files behind.
  constexpr int kFlags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX;
  sqlite3* database = nullptr;
  const int code = sqlite3_open_v2(options.target.c_str(), &database, kFlags, nullptr);
  database_.reset(database);
  if (code != SQLITE_OK) raise(code);
  sqlite3_extended_result_codes(database, 1);
  const auto busy = [](void* self, int attempts) -> int {
    return static_cast<Connection*>(self)->wait_for_lock(attempts);
  };
  sqlite3_busy_handler(database, busy, this);
  const auto stop = [](void* self) -> int { return static_cast<Connection*>(self)->interrupted_; };
  sqlite3_progress_handler(database, 10'000, stop, this);
  checkpoint_on_close(false);
}

bool Connection::wait_for_lock(int attempts) {
  constexpr milliseconds kPause{5};
  if (trimming_) return false;  // Checkpointer does its own waiting.
  std::this_thread::sleep_for(kPause);
  return !interrupted_ && attempts * kPause < options_.timeout;
}

Rows Connection::query_with(const char* sql, std::span<const SqlValue> values) {
  auto& statement = statements_[sql];
  if (!statement) {
    sqlite3_stmt* made = nullptr;
    const int code =
        sqlite3_prepare_v3(handle(), sql, -1, SQLITE_PREPARE_PERSISTENT, &made, nullptr);
    if (code != SQLITE_OK) raise(code);
    statement.reset(made);
  }
  int index = 0;
  for (const SqlValue& value : values) {
    const int code = bind_value(statement.get(), ++index, value);
    if (code != SQLITE_OK) raise(code);
  }
  return {*this, statement.get()};
}

std::int64_t Connection::run(const char* sql, SqlValues values) {
  query(sql, values).next();
  return sqlite3_changes(handle());
}

std::int64_t Connection::number(const char* sql, SqlValues values) {
  Rows rows = query(sql, values);
  return rows.next() ? rows.i64(0) : 0;
}

void Connection::script(const char* sql) {
  const int code = sqlite3_exec(handle(), sql, nullptr, nullptr, nullptr);
  if (code != SQLITE_OK) raise(code);
}

void Connection::manage_log() {
  checkpointer_.emplace(handle(), static_cast<int>(number("PRAGMA page_size")));
  trim_log(true);  // The last process may have left a log that fills the disk.
}

void Connection::reserve_pages(std::int64_t committed) {
  if (!checkpointer_ || checkpointer_->reserve(committed, number("PRAGMA page_count"))) return;
  fail(Errc::store_unavailable,
       options_.location + " cannot grow: the disk is full or failing; free some space");
}

void Connection::trim_log(bool at_any_size) {
  if (!checkpointer_ || interrupted_) return;
  trimming_ = true;
  checkpointer_->trim(at_any_size);
  trimming_ = false;
}

void Connection::checkpoint_on_close(bool enabled) {
  sqlite3_db_config(handle(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, enabled ? 0 : 1, nullptr);
}

void Connection::check_not_moved() {
  int moved = 0;
  sqlite3_file_control(handle(), "main", SQLITE_FCNTL_HAS_MOVED, &moved);
  const bool has_log =
      ::access(sqlite3_filename_wal(sqlite3_db_filename(handle(), "main")), F_OK) == 0;
  had_log_ |= has_log;
  if (moved == 0 && has_log == had_log_) return;
  fail(Errc::store_unavailable,
       options_.location +
           " or its -wal file was deleted or moved; put it back, or restart the node");
}

void Connection::raise(int code) const {
  // The message may quote bytes of a damaged schema.
  std::string reason = sqlite3_errmsg(handle());
  std::ranges::replace_if(
      reason, [](char one) { return one < ' ' || one > '~'; }, '?');
  const std::string text = options_.location + ": " + reason;
  switch (code & 0xff) {
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
    case SQLITE_ERROR:  // Our statements are fixed, so the schema is not ours.
      fail(Errc::store_corrupt, text + "; check the path, or restore a backup");
    case SQLITE_CONSTRAINT:
    case SQLITE_TOOBIG:
      refuse_row(text);
    case SQLITE_FULL:
      fail(Errc::store_unavailable, text + "; free some space");
    case SQLITE_BUSY:
      fail(Errc::store_unavailable, text + "; end the other program's transaction");
    case SQLITE_READONLY:
    case SQLITE_CANTOPEN:
      fail(Errc::store_unavailable, text + "; the file and its directory must be writable");
    case SQLITE_IOERR:
      // Unless writing itself failed, the whole transaction may be in the log.
      fail(code == SQLITE_IOERR_WRITE ? Errc::store_unavailable : Errc::unknown_outcome,
           text + "; check whether the disk is full or failing");
    default:
      fail(Errc::unknown_outcome, text);
  }
}

Transaction::Transaction(Connection& connection, Mode mode) : connection_(connection), mode_(mode) {
  if (mode == Mode::write) connection.check_not_moved();
  connection.run(mode == Mode::write ? "BEGIN IMMEDIATE" : "BEGIN");
  if (mode == Mode::read) return;
  try {
    pages_before_ = connection.number("PRAGMA page_count");
  } catch (const ResultError&) {
    roll_back();
    throw;
  }
}

void Transaction::roll_back() {
  if (sqlite3_get_autocommit(connection_.handle()) == 0)
    sqlite3_exec(connection_.handle(), "ROLLBACK", nullptr, nullptr, nullptr);
}

Transaction::~Transaction() {
  roll_back();
  // A write may have failed for want of the space that the log takes.
  if (mode_ == Mode::write) connection_.trim_log(!committed_);
}

void Transaction::commit() {
  if (mode_ == Mode::write) connection_.reserve_pages(pages_before_);
  connection_.run("COMMIT");
  committed_ = true;
}

}  // namespace shardbus::store::sqlite

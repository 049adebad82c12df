// The functions of SQLite that the shared library calls.
#include <sqlite3.h>

#include <cstdarg>

#include "loader/database_library.hpp"
#include "loader/forward.hpp"

namespace {

void* find_symbol(const char* name) {
  static const shardbus::loader::DatabaseLibrary kLibrary("libsqlite3.so.0", "libsqlite3-0",
                                                          "sqlite3_open_v2");
  return kLibrary.find(name);
}

}  // namespace

SHARDBUS_FORWARD(sqlite3_bind_blob64, 5)
SHARDBUS_FORWARD(sqlite3_bind_int64, 3)
SHARDBUS_FORWARD(sqlite3_bind_null, 2)
SHARDBUS_FORWARD(sqlite3_blob_close, 1)
SHARDBUS_FORWARD(sqlite3_blob_open, 7)
SHARDBUS_FORWARD(sqlite3_blob_read, 4)
SHARDBUS_FORWARD(sqlite3_blob_write, 4)
SHARDBUS_FORWARD(sqlite3_busy_handler, 3)
SHARDBUS_FORWARD(sqlite3_changes, 1)
SHARDBUS_FORWARD(sqlite3_close, 1)
SHARDBUS_FORWARD(sqlite3_column_blob, 2)
SHARDBUS_FORWARD(sqlite3_column_bytes, 2)
SHARDBUS_FORWARD(sqlite3_column_int64, 2)
SHARDBUS_FORWARD(sqlite3_column_type, 2)
SHARDBUS_FORWARD(sqlite3_db_filename, 2)
SHARDBUS_FORWARD(sqlite3_errmsg, 1)
SHARDBUS_FORWARD(sqlite3_exec, 5)
SHARDBUS_FORWARD(sqlite3_extended_result_codes, 2)
SHARDBUS_FORWARD(sqlite3_file_control, 4)
SHARDBUS_FORWARD(sqlite3_filename_wal, 1)
SHARDBUS_FORWARD(sqlite3_finalize, 1)
SHARDBUS_FORWARD(sqlite3_get_autocommit, 1)
SHARDBUS_FORWARD(sqlite3_last_insert_rowid, 1)
SHARDBUS_FORWARD(sqlite3_open_v2, 4)
SHARDBUS_FORWARD(sqlite3_prepare_v3, 6)
SHARDBUS_FORWARD(sqlite3_progress_handler, 4)
SHARDBUS_FORWARD(sqlite3_reset, 1)
SHARDBUS_FORWARD(sqlite3_step, 1)
SHARDBUS_FORWARD(sqlite3_wal_checkpoint_v2, 5)
SHARDBUS_FORWARD(sqlite3_wal_hook, 3)

// Only for the options that switch something on or off.
extern "C" int sqlite3_db_config(sqlite3* database, int op, ...) {
  static const auto kTarget =
      reinterpret_cast<decltype(&sqlite3_db_config)>(find_symbol("sqlite3_db_config"));
  std::va_list rest;
  va_start(rest, op);
  const int enabled = va_arg(rest, int);
  void* const result = va_arg(rest, void*);
  va_end(rest);
  return kTarget(database, op, enabled, static_cast<int*>(result));
}

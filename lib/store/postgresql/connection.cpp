#include "store/postgresql/connection.hpp"

#include <poll.h>

#include <array>
#include <cstring>

#include "base/hash.hpp"
#include "store/postgresql/cancel.hpp"
#include "wire/big_endian.hpp"
#include "wire/text.hpp"

namespace shardbus::store::postgresql {
namespace {

constexpr std::size_t kRequestBytesMax = 1000U << 20;  // The protocol ends at 1 GiB.
// libpq never shrinks its buffers, so a connection is replaced after a larger message.
constexpr std::size_t kKeptBufferBytes = 64U << 20;

// How long a busy server may work on this much data in silence. Small rows cost the most per byte,
// and only large values make a request large.
milliseconds work_time(std::size_t bytes) {
  constexpr std::size_t kSmallRowBytes = 8U << 20;
  return milliseconds(std::min(bytes, kSmallRowBytes) / 512 + bytes / 4096);
}

milliseconds work_time(std::span<const SqlValue> values) {
  std::size_t bytes = 0;
  for (const SqlValue& value : values) bytes += value.bytes.size();
  return work_time(bytes);
}

std::string error_field(const PGresult* result, int field) {
  return one_line(PQresultErrorField(result, field));
}

// Also keeps libpq from printing notices.
void receive_notice(void* into, const PGresult* notice) {
  Notices& notices = *static_cast<Notices*>(into);
  if (error_field(notice, PG_DIAG_SOURCE_FUNCTION) == "SyncRepWaitForLSN")
    notices.unreplicated = true;
  if (error_field(notice, PG_DIAG_SQLSTATE) != "SB001") return;
  const std::string bytes = error_field(notice, PG_DIAG_MESSAGE_PRIMARY);
  notices.work = std::max(notices.work, work_time(std::strtoull(bytes.c_str(), nullptr, 10)));
}

bool is_select(std::string_view sql) {
  return sql.substr(sql.find_first_not_of(" \n")).starts_with("SELECT");
}

bool in_classes(std::string_view state, std::initializer_list<std::string_view> classes) {
  return std::ranges::any_of(classes, [=](std::string_view one) { return state.starts_with(one); });
}

// Values as libpq takes them. They point into this object and into the values.
struct Parameters {
  explicit Parameters(const std::vector<SqlValue>& values)
      : count(static_cast<int>(values.size())),
        numbers(values.size()),
        data(values.size()),
        sizes(values.size()),
        binary(values.size(), 1) {
    for (std::size_t i = 0; i < values.size(); ++i) {
      std::string_view bytes = values[i].bytes;
      if (values[i].kind == SqlValue::Kind::number) {
        wire::store_big_endian(numbers[i].data(), static_cast<std::uint64_t>(values[i].number), 8);
        bytes = {numbers[i].data(), numbers[i].size()};
      }
      data[i] = bytes.data();
      sizes[i] = static_cast<int>(bytes.size());
      total += bytes.size();
    }
    if (total > kRequestBytesMax) {
      fail(Errc::store_unavailable, "a request of " + std::to_string(total >> 20U) +
                                        " MiB exceeds PostgreSQL's limit; stay below 1000 MiB");
    }
  }

  int count;
  std::vector<std::array<char, 8>> numbers;
  std::vector<const char*> data;
  std::vector<int> sizes;
  std::vector<int> binary;
  std::size_t total = 0;
};

}  // namespace

std::string one_line(const char* message) {
  std::string line;
  for (const char one : std::string_view(message == nullptr ? "" : message)) {
    if (static_cast<unsigned char>(one) > ' ') {
      line += one;
    } else if (!line.ends_with(' ')) {
      line += ' ';
    }
  }
  if (line.ends_with(' ')) line.pop_back();
  std::string scratch;
  return std::string(wire::clean_text(line, scratch));
}

bool Rows::is_null(int column) const {
  return PQgetisnull(result_.get(), row_, column) != 0;
}

std::int64_t Rows::i64(int column) const {
  const std::string_view value = view(column);
  const auto width = static_cast<unsigned>(value.size());
  if (width != 1 && width != 4 && width != 8) return 0;
  return static_cast<std::int64_t>(wire::load_big_endian(value.data(), width));
}

std::string_view Rows::view(int column) const {
  return {PQgetvalue(result_.get(), row_, column),
          static_cast<std::size_t>(PQgetlength(result_.get(), row_, column))};
}

Connection::Connection(Handle handle, const DriverOptions& options, int stop_descriptor)
    : handle_(std::move(handle)), options_(options), stop_descriptor_(stop_descriptor) {
  PQsetnonblocking(handle_.get(), 1);
  PQsetNoticeReceiver(handle_.get(), receive_notice, &notices_);
}

bool Connection::connected() {
  if (!handle_ || oversized_) return false;
  // An idle connection has something to read when the server is closing it.
  pollfd socket{PQsocket(handle_.get()), POLLIN, 0};
  return PQstatus(handle_.get()) == CONNECTION_OK && ::poll(&socket, 1, 0) <= 0;
}

void Connection::require_run(std::uint64_t run) {
  guard_ = "shardbus.require_run(" + std::to_string(static_cast<std::int64_t>(run)) + ")";
  prepared_.clear();
}

std::string Connection::guarded(std::string sql) const {
  if (guard_.empty()) return sql;
  if (sql.starts_with("CALL")) return sql.insert(sql.find("$1"), guard_ + " + ");
  return is_select(sql) ? "SELECT * FROM (" + sql + ") guarded WHERE " + guard_ + " = 0" : sql;
}

Rows Connection::query(const char* sql, SqlValues values) {
  if (!guard_.empty() && !is_select(sql)) query("SELECT");  // it has no place for the check
  return execute(sql, values, work_time(values));
}

Rows Connection::query_with_new_plan(const char* sql, SqlValues values) {
  return execute(sql, values, work_time(values), false);
}

Rows Connection::call_with(const char* sql, std::span<const SqlValue> values) {
  const milliseconds work = work_time(values);
  std::vector<SqlValue> all(values.size() + 1, (options_.timeout + work).count() * 3 / 4);
  std::copy(values.begin(), values.end(), all.begin() + 1);
  Rows result = execute(sql, all, work);
  result.next();
  return result;
}

Rows Connection::script(const char* sql) {
  ResultHandle result = exchange(PQsendQuery(handle_.get(), sql), work_time(kPageBytes));
  check(result.get());
  return Rows(std::move(result));
}

void Connection::stream(const std::string& sql, SqlValues values,
                        const std::function<void(const SqlRow&)>& each) {
  const Parameters all(values);
  const int queued = PQsendQueryParams(handle_.get(), sql.c_str(), all.count, nullptr,
                                       all.data.data(), all.sizes.data(), all.binary.data(), 1);
  PQsetSingleRowMode(handle_.get());
  try {
    check(exchange(queued, work_time(values), each).get());
  } catch (...) {
    close();
    throw;
  }
}

void Connection::send_copy(std::string_view data) {
  flush(PQputCopyData(handle_.get(), data.data(), static_cast<int>(data.size())));
}

void Connection::end_copy(std::size_t bytes) {
  check(exchange(PQputCopyEnd(handle_.get(), nullptr), work_time(bytes)).get());
}

Rows Connection::execute(const char* sql, const std::vector<SqlValue>& values, milliseconds work,
                         bool prepares) {
  const Parameters all(values);
  ResultHandle result;
  if (const char* name = prepares ? prepared_name(sql) : nullptr) {
    result = exchange(PQsendQueryPrepared(handle_.get(), name, all.count, all.data.data(),
                                          all.sizes.data(), all.binary.data(), 1),
                      work);
    // A transaction pooler has given us another server connection, without the statement.
    if (state_ == "26000") may_prepare_ = false;
  }
  if (!prepares || !may_prepare_) {
    result = exchange(PQsendQueryParams(handle_.get(), guarded(sql).c_str(), all.count, nullptr,
                                        all.data.data(), all.sizes.data(), all.binary.data(), 1),
                      work);
  }
  check(result.get());
  oversized_ |= all.total + PQresultMemorySize(result.get()) > kKeptBufferBytes;
  return Rows(std::move(result));
}

const char* Connection::prepared_name(const char* sql) {
  if (!may_prepare_) return nullptr;
  std::string& known = prepared_[sql];
  if (!known.empty()) return known.c_str();
  // Named after its text, because behind a pooler other clients share the names.
  const std::string text = guarded(sql);
  const std::string name = "shardbus_" + std::to_string(fnv1a64(text));
  try {
    const auto result =
        exchange(PQsendPrepare(handle_.get(), name.c_str(), text.c_str(), 0, nullptr), {});
    if (state_ != "42P05") check(result.get());
  } catch (const ResultError& error) {
    fail(Errc::store_unavailable, error.status().text());  // Nothing has run yet.
  }
  known = name;
  return known.c_str();
}

void Connection::flush(int queued) {
  PGconn* connection = handle_.get();
  int unsent = queued <= 0 ? -1 : PQflush(connection);
  for (; unsent > 0; unsent = PQflush(connection)) wait(POLLIN | POLLOUT, {});
  if (unsent < 0) lose(one_line(PQerrorMessage(connection)));
}

// Returns the first error, or else the last result.
ResultHandle Connection::exchange(int queued, milliseconds work,
                                  const std::function<void(const SqlRow&)>& each) {
  state_.clear();
  notices_ = {};
  flush(queued);
  PGconn* connection = handle_.get();
  ResultHandle kept;
  while (true) {
    while (PQisBusy(connection) != 0) wait(POLLIN, work + notices_.work);
    ResultHandle result(PQgetResult(connection));
    if (!result) return kept;
    if (PQresultStatus(result.get()) == PGRES_COPY_IN) return result;
    if (PQresultStatus(result.get()) == PGRES_SINGLE_TUPLE) {
      if (Rows row(std::move(result)); row.next()) each(row);
      continue;
    }
    if (!state_.empty()) continue;
    kept = std::move(result);
    if (PQresultStatus(kept.get()) != PGRES_FATAL_ERROR) continue;
    if (error_field(kept.get(), PG_DIAG_SEVERITY_NONLOCALIZED) != "ERROR") {
      const std::string primary = error_field(kept.get(), PG_DIAG_MESSAGE_PRIMARY);
      lose(primary.empty() ? one_line(PQresultErrorMessage(kept.get())) : primary);
    }
    state_ = error_field(kept.get(), PG_DIAG_SQLSTATE);
  }
}

void Connection::wait(short events, milliseconds work) {
  using Clock = std::chrono::steady_clock;
  const milliseconds limit = options_.timeout + grace_ + work;
  const auto deadline = Clock::now() + limit;
  std::array<pollfd, 2> polled{
      {{PQsocket(handle_.get()), events, 0}, {stop_descriptor_, POLLIN, 0}}};
  int ready = 0;
  do {
    const auto left = std::chrono::ceil<milliseconds>(deadline - Clock::now()).count();
    ready = ::poll(polled.data(), polled.size(),
                   static_cast<int>(std::clamp<std::int64_t>(left, 0, INT32_MAX)));
  } while (ready < 0 && errno == EINTR);
  if (polled[1].revents != 0 || ready <= 0) cancel_and_close(std::move(handle_));
  if (polled[1].revents != 0) lose("the store is closed");
  if (ready <= 0) lose("no answer for " + std::to_string(limit.count()) + " ms");
  if (PQconsumeInput(handle_.get()) == 0) lose(one_line(PQerrorMessage(handle_.get())));
}

void Connection::check(const PGresult* result) {
  if (notices_.unreplicated) {
    fail(Errc::unknown_outcome, options_.location +
                                    ": no synchronous standby confirmed the commit; check "
                                    "replication and statement_timeout");
  }
  const ExecStatusType status = PQresultStatus(result);
  if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK || status == PGRES_COPY_IN) return;
  const std::string text = options_.location + ": " + error_field(result, PG_DIAG_MESSAGE_PRIMARY) +
                           " (SQLSTATE " + state_ + ")";
  if (in_classes(state_, {"XX001", "XX002"})) fail(Errc::store_corrupt, text);
  if (state_ == "SB002")
    throw ResultError(Status(Errc::store_unavailable, text).with_cause(kCauseShardMoved));
  // Invalid data, a constraint, a limit such as an index's row size, or a trigger's exception.
  if (in_classes(state_, {"22", "23", "54", "P0"})) refuse_row(text);
  // The server has turned read-only, or lost the schema. Connecting again finds the primary, or
  // says what is wrong.
  if (in_classes(state_, {"25", "3F", "42883", "42P01", "42704", "0A", "XX", "SB003"})) close();
  // The check of the run may have lost the WAL functions, and a new connection repairs that.
  if (state_ == "42501" && !guard_.empty()) close();
  // These can strike after a procedure has committed.
  const bool unknown = state_.empty() || in_classes(state_, {"08", "40003", "53200", "57", "XX"});
  fail(unknown ? Errc::unknown_outcome : Errc::store_unavailable, text);
}

void Connection::lose(const std::string& reason) {
  close();
  fail(Errc::unknown_outcome, options_.location + ": " + reason);
}

}  // namespace shardbus::store::postgresql

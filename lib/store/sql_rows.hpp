// What the SQL drivers share: parameter values, and the meaning of result rows.
#pragma once

#include <concepts>

#include "base/model/journal.hpp"
#include "store/session.hpp"

namespace shardbus::store {

inline constexpr std::int64_t kPruneRows = 4000;
// How long the outcomes of a writer's last commit are kept.
inline constexpr milliseconds kWriterRetention = std::chrono::hours(24);

// A parameter. Unsigned numbers keep their bits; bytes are borrowed.
struct SqlValue {
  enum class Kind : std::uint8_t { null, number, bytes };

  SqlValue() = default;
  template <std::integral T>
  SqlValue(T value) : kind(Kind::number), number(static_cast<std::int64_t>(value)) {}
  SqlValue(Errc code) : SqlValue(static_cast<std::uint16_t>(code)) {}
  SqlValue(const std::string& value) : kind(Kind::bytes), bytes(value) {}

  Kind kind = Kind::null;
  std::int64_t number = 0;
  std::string_view bytes;
};
using SqlValues = std::initializer_list<SqlValue>;

// The end of a range, which must not turn negative.
inline SqlValue sql_bound(std::uint64_t value) {
  return std::min<std::uint64_t>(value, INT64_MAX);
}
// Never a null pointer, which the drivers would send as NULL.
inline SqlValue sql_bytes(std::string_view bytes) {
  SqlValue value;
  value.kind = SqlValue::Kind::bytes;
  value.bytes = bytes.empty() ? "" : bytes;
  return value;
}
inline SqlValue sql_optional(const std::optional<std::string>& bytes) {
  return bytes ? SqlValue(*bytes) : SqlValue();
}
inline SqlValue sql_data(const State& state) {
  return state.data ? SqlValue(*state.data) : SqlValue();
}
// The least id that the query may return.
inline std::string first_id(const DueQuery& query) {
  return query.after ? *query.after + '\0' : "";
}

// NULL reads as zero or empty.
class SqlRow {
 public:
  virtual ~SqlRow() = default;
  [[nodiscard]] virtual bool is_null(int column) const = 0;
  [[nodiscard]] virtual std::int64_t i64(int column) const = 0;
  [[nodiscard]] virtual std::string_view view(int column) const = 0;

  [[nodiscard]] std::uint64_t u64(int column) const;
  [[nodiscard]] std::uint32_t u32(int column) const;
  [[nodiscard]] std::string bytes(int column) const;
};

// crc32_of continues it over further data.
std::uint32_t record_checksum(std::uint64_t revision, std::uint32_t version, std::string_view data);
std::uint32_t checksum_of(const State& state);
std::uint32_t checksum_of(const Event& event);

// Outcomes are stored and returned as one byte each.
std::vector<Outcome> read_outcomes(std::string_view bytes, std::size_t expected);

// The parts of an entity come as rows of five numbers, five byte strings and a kind:
//   0 entity     state revision, version, checksum, epoch, revision; state
//   1 event      revision, version, checksum, epoch, time; data
//   2 outbox     sequence, created; payload, type, id, method, headers
//   3 reminder   due, period; payload, name, method
//   4 operation  id
//   5 view       document
// Returns the size of the part.
std::size_t add_entity_part(StoredEntity& entity, const SqlRow& row);
// Sorts the parts, or drops them if one was damaged.
void finish_entity(StoredEntity& entity);

// The first six columns of an event part. Throws ResultError (store_corrupt).
Event read_event(const SqlRow& row);
// Likewise, but a damaged one is the slice's fault.
void add_event(const SqlRow& row, JournalSlice& slice);
// Like an outbox part whose other numbers are number, code and time; then text, sender type and id.
DeadLetter read_dead_letter(const SqlRow& row);
// These have the columns in the order of their members, without Lease::granted.
Operation read_operation(const SqlRow& row);
Lease read_lease(const SqlRow& row);
Partition read_partition(const SqlRow& row);
StoredIndex read_stored_index(const SqlRow& row);
TypeSummary read_summary(const SqlRow& row);
// The columns are the arguments of ScanCollector::add.
template <class Rows>
ScanPage read_scan(const Scan& range, Rows rows) {
  ScanCollector page(range);
  while (rows.next() && page.add(rows.view(0), rows.view(1), rows.i64(2) != 0)) continue;
  return page.take();
}
// The columns are the members of BacklogRow.
template <class Rows>
std::vector<BacklogRow> read_backlog_rows(Rows rows) {
  std::vector<BacklogRow> page;
  while (rows.next())
    page.push_back({rows.i64(0), rows.bytes(1), rows.bytes(2), rows.bytes(3), rows.u64(4)});
  return page;
}

// Throws ResultError unless this release knows `version`, the oldest that the database allows.
void check_schema_version(const std::string& location, std::int64_t version,
                          std::uint32_t newest = kSchemaVersion);
[[noreturn]] void refuse_unfinished_restore(const std::string& location);

}  // namespace shardbus::store

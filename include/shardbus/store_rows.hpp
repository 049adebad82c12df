// `RowDatabase`: reads and writes the rows of one SQL database in a form that is the same for
// SQLite and PostgreSQL. For tools that copy stored data.
#pragma once

#include <array>
#include <functional>

#include "shardbus/store.hpp"

namespace shardbus::store {

// Backups contain these numbers. Each comment lists a Row's numbers; its texts; its value.
// A checksum of -1 means that none is stored.
enum class Table : std::uint8_t {
  types = 1,       // ; layout
  leases = 2,      // shard, epoch
  partitions = 3,  // root, version; layout; map
  entities = 4,    // revision, epoch, state_revision, version, checksum; ; state
  events = 5,      // revision, epoch, time_ms, version, checksum; ; data
  operations = 6,  // expires_ms, fingerprint, code; operation; reply
  outbox = 7,      // sequence, shard, created_ms; layout, to_type, to_id, method, headers; payload
  reminders = 8,   // shard, due_ms, period_ms; name, layout, method; payload
  remembered = 9,  // shard
  dead_letters = 10,  // number, time_ms, code, sequence, created_ms;
                      // error, to_type, to_id, method, headers; payload
  views = 11,         // ; ; document
};

// Every table, each after those that it refers to.
inline constexpr std::array kTables{Table::types,        Table::leases,    Table::partitions,
                                    Table::entities,     Table::events,    Table::operations,
                                    Table::outbox,       Table::reminders, Table::remembered,
                                    Table::dead_letters, Table::views};
constexpr bool has_id(Table table) {
  return table >= Table::entities;
}

inline constexpr std::size_t kPieceBytes = std::size_t{1} << 20;

// A row, or a further piece of its value. All views are borrowed for the length of one call.
struct Row {
  Table table = Table::types;
  std::string_view type{};
  std::string_view id{};
  std::array<std::int64_t, 5> numbers{};
  std::array<std::string_view, 5> texts{};
  std::int64_t size = -1;  // of the whole value in bytes; -1: it has none
  // A large value comes in pieces of at most kPieceBytes: the row is repeated for each, in order.
  std::int64_t offset = 0;
  std::string_view piece{};

  [[nodiscard]] bool complete() const {
    return offset + static_cast<std::int64_t>(piece.size()) >= size;
  }
};

struct Selection {
  Table table = Table::types;
  std::string type{};  // Table::types ignores it, and gives those of the whole cluster
  // Only these entities, which must be distinct. Ignored by tables without ids.
  std::optional<std::vector<std::string>> ids{};
  bool values = true;  // false: each row comes once, with its size and an empty piece
};

// One connection, for the rows of one cluster. It checks no lease: write only what no node owns.
//
// Threads: one at a time. Every call blocks. Ownership: the destructor rolls back.
// Errors: all calls throw ResultError with store_unavailable, store_corrupt, invalid_argument or,
// from `commit`, unknown_outcome. After one, destroy the object.
class SHARDBUS_EXPORT RowDatabase {
 public:
  using Sink = std::function<void(const Row&)>;

  virtual ~RowDatabase() = default;
  [[nodiscard]] virtual Description describe() const = 0;

  // Starts a transaction whose reads see one snapshot. Returns the store's clock.
  virtual std::int64_t begin_read() = 0;
  // The same, but the nodes' commits wait until `resume_commits`, so that snapshots of several
  // databases can show one moment. After a second the server ends the transaction instead.
  virtual std::int64_t begin_read_and_pause_commits() = 0;
  virtual void resume_commits() = 0;
  // Needs a transaction. Rows come in the order of their keys, with bounded memory. `sink` must
  // not use this object; what it throws is passed on.
  virtual void read(const Selection& selection, const Sink& sink) = 0;

  // Starts a transaction that may also write. Returns the store's clock.
  virtual std::int64_t begin_write() = 0;
  // Adds a row, which must not exist, and its type if that is missing. But:
  //   types         sets the layout
  //   leases        raises the epoch to at least the row's, and ends the lease
  //   partitions    replaces an older version
  //   dead_letters  adds the last number used before the transaction; a 0 takes the next one
  // It is fastest with long runs of one table. A later call may report its error.
  virtual void write(const Row& row) = 0;
  // Removes the rows of these entities from one table that has ids.
  virtual void remove(Table table, const std::string& type,
                      const std::vector<std::string>& ids) = 0;
  // While this is set, nodes refuse to open the cluster's data. Needs `begin_write`.
  virtual void set_restoring(bool restoring) = 0;
  [[nodiscard]] virtual bool restoring() = 0;

  // Ends either kind of transaction.
  virtual void commit() = 0;
};

// Connects to `options.url`; blocks. Errors: those of open_store, and invalid_argument for
// `memory`. Writing to a SQLite file needs its node to be stopped.
SHARDBUS_EXPORT Result<std::unique_ptr<RowDatabase>> open_rows(const StoreOptions& options,
                                                               const std::string& cluster,
                                                               StoreAccess access);

// The shard count of a layout that uses the standard hash (see standard_shard), or else 0.
SHARDBUS_EXPORT std::uint32_t standard_shard_count(std::string_view layout);

}  // namespace shardbus::store

// What the node and its store share about subscriptions (lib/wire/SUBSCRIPTIONS.md).
#pragma once

#include <algorithm>
#include <array>

#include "shardbus/store.hpp"

namespace shardbus {

// The reserved type whose state is the list of subscriptions.
inline constexpr const char* kRegistryType = "$subscriptions";

// What a receiver's code declares for one source type.
struct SubscriptionSpec {
  enum class After : std::uint8_t { zero, oldest, now };  // the numbers are stored
  static constexpr std::array<std::string_view, 3> kAfterNames{"0", "oldest", "now"};
  static constexpr std::uint32_t kBucketsMax = 65536;

  [[nodiscard]] std::string_view after_name() const {
    return kAfterNames.at(static_cast<std::size_t>(after));
  }
  friend bool operator==(const SubscriptionSpec&, const SubscriptionSpec&) = default;

  std::string method{};
  After after = After::zero;
  std::optional<std::string> to{};
  std::uint32_t buckets = 0;  // 0: none
  std::string on_notice{};
};

// An entity's positions in subscriptions are stored as reminders that are due at this time or
// later, which is never. So commits, backups, splits and moves need no rules for them.
inline constexpr std::int64_t kPositionRowsFrom = std::int64_t{1} << 52;

// A mark's due time holds its subscription and the time since which it waits, so the index by time
// finds it. Subscriptions are numbered from 1.
inline constexpr std::int64_t kTimesPerSubscription = std::int64_t{1} << 42;

// For a mark, as if it had begun to wait `ms` later. Any other row keeps its time.
inline std::int64_t postponed_mark(std::int64_t due_ms, std::int64_t ms) {
  if (due_ms < kPositionRowsFrom + kTimesPerSubscription) return due_ms;
  const std::int64_t since_ms = due_ms % kTimesPerSubscription;
  return due_ms + std::clamp(ms, -since_ms, kTimesPerSubscription - 1 - since_ms);
}

inline bool is_position_row(const store::Reminder& row) {
  return row.due_ms >= kPositionRowsFrom;
}

struct BacklogRow {
  friend auto operator<=>(const BacklogRow&, const BacklogRow&) = default;

  std::int64_t due_ms = 0;
  std::string id;
  std::string name;  // empty unless the query has `from_name`
  std::string payload;
  std::uint64_t revision = 0;  // of the entity
};

// Asks for the position rows of a type, ordered by due time and id.
struct BacklogQuery {
  // Makes it the query for the next page. False: this one was the last.
  bool continue_after(const std::vector<BacklogRow>& page) {
    if (page.size() < limit) return false;
    from_due = page.back().due_ms;
    from_id = page.back().id;
    (from_name ? from_name.emplace(page.back().name) : from_id) += '\0';
    return true;
  }

  std::string type;
  std::int64_t from_due = 0;
  std::string from_id{};  // the lowest one wanted at that time
  std::int64_t to_due = 0;
  std::uint32_t limit = 1000;
  bool every_entity = false;   // instead, only the ids of all that were ever written, erased or not
  bool with_revisions = true;  // otherwise they are 0, which spares a lookup for each row
  // Instead, all rows by id and name, from this name of `from_id` on, even those that a move has
  // left behind. Each is given the time `from_due`, and has its payload only if it is due then.
  std::optional<std::string> from_name{};
  bool in_first_database = false;  // which has the reserved types; then the others may be down
};

// The running server on which a node has last reached a database. Until it has, it knows only the
// number.
struct DatabaseServer {
  friend bool operator==(const DatabaseServer&, const DatabaseServer&) = default;

  std::uint64_t database = 0, timeline = 0;  // see store::Timeline
  std::uint64_t run = 0;     // changes with a restart, a failover or a restore; see ServerMark
  std::uint32_t number = 0;  // in the directory
};

// A second base of each built-in Store. Threads and callbacks are as for that.
class BacklogReader {
 public:
  virtual ~BacklogReader() = default;
  virtual void read_backlog(BacklogQuery query, Store::Done<std::vector<BacklogRow>> done) = 0;
  // Empty if the store has one database, where sources and receivers lose commits only together.
  [[nodiscard]] virtual std::vector<DatabaseServer> servers() const { return {}; }
};

}  // namespace shardbus

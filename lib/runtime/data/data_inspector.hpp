// Answers questions about a data plane, and changes nothing of its work. Threads: within a pass.
#pragma once

#include "runtime/data/data_parts.hpp"
#include "runtime/entity/inspection.hpp"

namespace shardbus::runtime {

// Figures for operators, taken at one instant.
struct DataStatus {
  std::uint64_t shards_owned = 0;
  std::uint64_t entities = 0;
  std::uint64_t sessions = 0;
  std::uint64_t pending_asks = 0;
  std::string unsettled;                          // see DataInspector
  std::map<std::string, std::uint64_t> counters;  // totals, then gauges with their limits
};

class DataInspector {
 public:
  explicit DataInspector(DataParts& parts) : parts_(parts) {}

  // Not const: it asks entities for their state.
  [[nodiscard]] std::vector<ShardLoad> loads(const std::string& type);
  [[nodiscard]] std::vector<TypeStats> type_stats() { return stats_by_type(parts_.entities.table); }
  [[nodiscard]] std::vector<std::string> entity_ids(std::string_view type,
                                                    std::optional<std::string_view> after,
                                                    std::size_t limit) {
    return active_ids(parts_.entities.table, type, after, limit);
  }
  [[nodiscard]] EntityActivity activity(const TypeInfo& type, std::string_view id) {
    return activity_of(parts_.entities.table, type, id);
  }
  [[nodiscard]] RecentTraffic recent_traffic(std::size_t keys) {
    return parts_.entities.traffic.recent(keys);
  }
  [[nodiscard]] std::vector<ShardLatency> latencies() {
    return parts_.entities.traffic.latencies();
  }
  // See owed_messages. The count includes the tells that have found no owner.
  [[nodiscard]] bool owes(Time began) const {
    return owes_messages(parts_.entities.table, began, parts_.context.now, parts_.standing.left);
  }
  [[nodiscard]] std::uint64_t owed(Time began) const {
    return owed_messages(parts_.entities.table, began, parts_.context.now) + parts_.held.tells();
  }
  [[nodiscard]] bool drains() const { return parts_.entities.moves.any_draining(); }
  [[nodiscard]] const MoveFaults& move_faults() const { return parts_.entities.faults; }
  [[nodiscard]] milliseconds uptime() const {
    return std::chrono::duration_cast<milliseconds>(parts_.context.now - parts_.born);
  }
  // Why some shard cannot be reached at once, or a host in this process has not begun.
  [[nodiscard]] std::string unsettled() const;
  // config_mismatch for a type of this process that conflicts with a release read since `host`.
  [[nodiscard]] Status late_refusal() const;
  [[nodiscard]] DataStatus status();
  [[nodiscard]] Marks marks() const;  // of all its regions and routes, too

 private:
  void add_entity_counters(DataStatus& status);

  DataParts& parts_;
};

}  // namespace shardbus::runtime

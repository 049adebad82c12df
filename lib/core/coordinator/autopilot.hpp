// Decides which shards to divide, and which to merge again (lib/docs/scale/autopilot.md). It only
// looks at values; `Pilot` gathers those and carries the decisions out.
//
// Invariants: it undoes only cuts that it made. A merged shard has at most half of the load that a
// division needs, so a steady load leads to a map that stays. Loads are in seconds per second.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/coordinator/coordinator_types.hpp"
#include "shardbus/options.hpp"

namespace shardbus::coordinator {

// One type, as it will be once placement has made the moves that it can.
struct Survey {
  struct Host {
    double busy = 0;  // with all types
    double capacity = 1;
  };
  struct Part {
    std::optional<std::size_t> host{};  // none: the shard is unused, or has to be left alone
    double busy = 0;                    // smoothed
    double latest = 0;                  // in the last report
    bool measured = false;              // for long enough since its ids changed
    std::string key{};                  // the heaviest, if it is known
    double key_share = 0;               // 0..1
  };

  std::string type{};
  PartitionMap map{};
  std::vector<Host> hosts{};  // at least one
  std::vector<Part> shards{};
  bool loaded = false;  // enough to be placed by load
  Duration patience{};  // how long the reason for a division must last
};

class Autopilot {
 public:
  explicit Autopilot(const AutopilotOptions& options) : options_(options) {}

  // Call it about once a second for each type. The most urgent decision comes first.
  std::vector<Decision> review(Time now, const Survey& survey);
  // Charges the budget.
  void begun(Time now, const Decision& decision);
  // After a failure, the shard is left alone for a time that doubles.
  void ended(Time now, const Decision& decision, bool done);

 private:
  struct Refusal {
    Duration wait{};
    Time until{};
  };
  using Since = std::map<ShardId, Time>;
  struct Memory {
    Time uneven_since = kNever;
    Time correcting_until{};
    Since hot;
    Since cool;
    std::map<ShardId, Refusal> refusals;
  };
  class Review;

  [[nodiscard]] Duration cost_of_change() const;

  AutopilotOptions options_;
  std::map<std::string, Memory> types_;
  Time budget_full_at_{};
};

}  // namespace shardbus::coordinator

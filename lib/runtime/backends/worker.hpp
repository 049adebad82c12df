// One attached worker, as its node knows it.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "runtime/backends/worker_drops.hpp"
#include "runtime/backends/worker_pings.hpp"
#include "runtime/entity/entity_table.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::runtime {

// Counts the calls that a worker has finished.
class CallMeter {
 public:
  void add(Time now, std::size_t calls, bool failed) {
    if (now >= second_ends_) {
      last_second_ = rate(now);
      second_ends_ = (now < second_ends_ + kSecond ? second_ends_ : now) + kSecond;
      before_ = calls_;
    }
    calls_ += calls;
    if (failed) errors_ += calls;
  }
  [[nodiscard]] std::uint64_t calls() const { return calls_; }
  [[nodiscard]] std::uint64_t errors() const { return errors_; }
  // In the last whole second.
  [[nodiscard]] std::uint64_t rate(Time now) const {
    if (now < second_ends_) return last_second_;
    return now < second_ends_ + kSecond ? calls_ - before_ : 0;
  }

 private:
  static constexpr Duration kSecond = std::chrono::seconds(1);

  std::uint64_t calls_ = 0, errors_ = 0, before_ = 0, last_second_ = 0;
  Time second_ends_{};
};

struct Worker {
  // Pending asks name the node that has them; a worker gets a number that no node can have.
  [[nodiscard]] NodeKey key() const { return NodeKey{session | (std::uint64_t{1} << 63)}; }
  [[nodiscard]] auto first_shard_of(std::uint32_t type) const {
    return shards.lower_bound(std::uint64_t{type} << 32);
  }
  [[nodiscard]] std::size_t shards_of(std::uint32_t type) const {
    return static_cast<std::size_t>(std::distance(first_shard_of(type), first_shard_of(type + 1)));
  }

  [[nodiscard]] std::size_t pool_of(const std::string& type, std::string_view method) const {
    const auto methods = process.pools.find(type);
    if (methods == process.pools.end()) return 0;
    auto found = methods->second.find(method);
    if (found == methods->second.end()) found = methods->second.find("");
    return found == methods->second.end() ? 0 : found->second;
  }
  [[nodiscard]] Host& host_of(const Letter& letter) const {
    if (pools.size() == 1) return *pools.front();
    return *pools[pool_of(letter.kind->info->name, letter.message().method)];
  }

  // For a worker that has declared its slots.
  [[nodiscard]] bool runs(const Turn& turn) const {
    return std::ranges::count(pools, turn.claim.host, &std::unique_ptr<Host>::get) > 0;
  }

  void on_ended(const Turn& turn) {
    if (turn.kind == Turn::Kind::invoke) --invokes;
    if (!suspect_turns.empty()) suspect_turns.erase(turn.number);
  }

  std::uint64_t session = 0;
  std::string label;
  WorkerProcess process;
  Time attached{};
  Time retired{};                           // while it is leaving
  Time out_of_time = kNever;                // since when its stop only counts what is left
  Time winds_down_until{};                  // its stop keeps its entities active so long at most
  Time replies_until{};                     // its stop waits so long for the ports that it has kept
  std::optional<wire::StopLosses> goodbye;  // that waits for them
  bool lifecycle = false;
  bool transfer = false;
  bool takes_drops = false;
  bool takes_losses = false;                  // in GOODBYE
  bool leaving = false;                       // until it has our GOODBYE
  bool stops = false;                         // it has asked to leave, and waits for that GOODBYE
  bool finishing = false;                     // it stops, but is still a host; see StoppingWorkers
  bool awaited = false;                       // it may be needed again, so it gets no GOODBYE yet
  bool cut_backlog = false;                   // its GOODBYE counts the tells that are left
  std::map<std::uint32_t, Remains> departed;  // by type: of shards that left after `out_of_time`
  bool has_deadline = false;  // for its stop; otherwise handoff_timeout limits its handlers
  bool spare = false;         // it is being emptied, to be sent to another node
  std::size_t activations = 0;
  std::size_t committing = 0;  // activations that have ended, and whose last commit is open
  std::size_t invokes = 0;     // that it has not reported
  std::uint64_t calls = 0;     // tells and asks that it has sent
  std::map<std::uint64_t, bool> suspect_turns;  // true for a prime suspect
  std::vector<std::unique_ptr<Host>> pools;     // at least one
  CallMeter meter;
  WorkerPings pings;
  WorkerDrops drops;
  std::vector<std::uint64_t> unmoved;  // activations that its leave has yet to visit, oldest last
  std::map<std::string, Behaviour> behaviours;
  std::set<std::uint32_t> types;    // by TypeInfo::index
  std::set<std::uint32_t> last_of;  // likewise; once it stops, those without a host that stays
  std::map<std::uint32_t, Profile> profiles;   // likewise, of every type that it has hosted
  std::map<std::uint32_t, HostedType> offers;  // likewise
  std::map<std::uint32_t, release::DescriptionPtr> descriptions;  // likewise; may be null
  std::map<std::uint64_t, EntityShard*> shards;                   // by EntityShard::key
};

}  // namespace shardbus::runtime

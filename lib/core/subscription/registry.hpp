// The subscriptions of a cluster, as they are stored.
#pragma once

#include <map>

#include "base/model/epoch_floor.hpp"
#include "base/model/subscription.hpp"

namespace shardbus::subscription {

struct Subscription {
  // The entity that gets the events of this one.
  [[nodiscard]] std::string receiver_of(const std::string& source_id) const;
  // For logs.
  [[nodiscard]] std::string label() const { return "receiver=" + receiver + " source=" + source; }
  [[nodiscard]] bool is_sweeping() const { return sweep_from && !paused && !removed; }
  // Whether a lease with that epoch was granted after the start. It also judges a lapse.
  [[nodiscard]] bool precedes(std::uint64_t granted) const { return start && *start < granted; }
  // Whether a lease from after the start may have a lower epoch all the same.
  [[nodiscard]] bool has_lost_floor(const Custody& present) const {
    return (start && custody && *custody != present.number) || precedes(present.lapses.of(source));
  }
  void begin_sweep();
  void end_sweep();
  // For when a database may have lost some.
  void doubt_origins();
  void replay(std::int64_t now_ms);
  // For each lease of the source's first shard. If an epoch was left out, its holder may not have
  // known the subscription, and so may have written events without marks.
  void note_epoch(std::uint64_t granted);
  friend bool operator==(const Subscription&, const Subscription&) = default;

  std::uint32_t number = 0;  // its place in the registry, from 1
  std::string receiver{}, source{};
  SubscriptionSpec spec{};
  std::int64_t since_ms = 0;     // just after its declaration, by the store's clock
  std::uint64_t generation = 0;  // grows with each replay
  // A sweep has each stored source compare its events with its receiver's cursor.
  std::uint64_t sweeps = 0;
  std::optional<std::string> sweep_from{};  // the lowest id that the last one has yet to visit
  bool paused = false;
  bool removed = false;
  std::uint64_t epoch = 0;  // the highest one that was noted
  bool confirmed = false;   // each later event of its source is committed with a mark
  // A sweep has given each source an origin, for whichever receiver it had. So one without an
  // origin is younger than that.
  bool has_origins = false;
  // The floor of the source's epochs from the confirmation on; see EpochFloor. It tells the younger
  // sources apart whenever `has_origins` does not. `after=0` needs none, and a change of `after`
  // keeps it, because no new one could be taken beside a member before 0.4.0.
  std::optional<std::uint64_t> start{};
  std::optional<std::uint64_t> custody{};  // just before that; see EpochFloor
};

// A removed subscription keeps its place and generation. So if it is declared again, its receivers
// continue from their cursors, and get no event twice.
class Registry {
 public:
  static constexpr std::uint32_t kFormat = 1;
  static constexpr std::uint32_t kSubscriptionsMax = 1023;

  // Errors: store_corrupt.
  static Result<Registry> decode(std::string_view bytes);
  [[nodiscard]] std::string encode() const;

  [[nodiscard]] const std::vector<Subscription>& all() const { return all_; }
  // It may be a removed one.
  [[nodiscard]] const Subscription* find(std::string_view receiver, std::string_view source) const;
  Subscription* find(std::string_view receiver, std::string_view source);
  Subscription* find_live(std::string_view receiver, std::string_view source);

  // Errors: exhausted.
  Status declare(const std::string& receiver, const std::string& source,
                 const SubscriptionSpec& spec, std::int64_t now_ms);
  // One of several databases may lose commits alone, even while no node runs. Whatever can do that
  // changes the run of its server, so another run calls for sweeps.
  void note_servers(const std::vector<DatabaseServer>& servers);
  // Whether a database has another timeline than was noted, or is gone. It may have lost origins.
  [[nodiscard]] bool has_diverged(const std::vector<DatabaseServer>& servers) const;
  // For a member that writes without marks. No sweep ends while there is one.
  void note_older_member();
  void sweep_all();
  friend bool operator==(const Registry&, const Registry&) = default;

 private:
  std::vector<Subscription> all_;
  std::map<std::uint64_t, std::uint64_t> runs_, timelines_;  // of the servers, by database
};

}  // namespace shardbus::subscription

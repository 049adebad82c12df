// Keeps this node's copy of the registry in step with the store, and stores what its hosts declare.
#pragma once

#include <set>

#include "core/subscription/timeline_fence.hpp"
#include "core/subscription/unlisted.hpp"
#include "runtime/durable/document_store.hpp"
#include "runtime/subscriptions/move_check.hpp"
#include "runtime/subscriptions/parts.hpp"

namespace shardbus::subscription {

inline constexpr const char* kRegistryId = "all";
// Errors: store_corrupt, version_mismatch.
Result<Registry> decode_registry(const store::StoredEntity& entity);

using Key = std::pair<std::string, std::string>;  // receiver and source
Status unknown_subscription(const Key& key);

// The method of `$node` that has a member read the registry; see Sweep.
inline constexpr std::string_view kSyncMethod = "sync_subscriptions";
// With this action, the member only says whether its copy of the registry is empty.
inline constexpr std::string_view kUnusedAction = "unused";
// The payload of that method for an action that concerns one subscription.
std::string sync_request(std::string_view action, const Key& key);
// Errors: not_ready, unless that member has read the registry or keeps no copy of it.
Status outcome_of_sync(const std::string& member, const ReplyView& reply);

// A cluster without subscriptions reads the registry only at a join and after new leases, and never
// writes it.
class RegistryKeeper {
 public:
  using Done = std::function<void(const Status&)>;
  // It runs again for each attempt, and changes nothing if it fails.
  using Edit = std::function<Status(Registry&, std::int64_t now_ms)>;  // by the store's clock

  RegistryKeeper(const Parts& parts, TimelineFence& fence);

  [[nodiscard]] const Registry& registry() const { return registry_; }
  // Counts the changes of the registry and of the declarations.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  [[nodiscard]] bool has_read() const { return reads_.succeeded > 0; }
  [[nodiscard]] const Unlisted& unlisted() const { return unlisted_; }
  // Whether the sources on this node mark their events for it.
  [[nodiscard]] bool marks(const Key& key) const;
  // Whether a source without an origin is younger than the subscription. This node may know of a
  // restore before the registry does.
  [[nodiscard]] bool trusts_origins(const Subscription& one) const {
    return one.has_origins && !registry_.has_diverged(servers_);
  }
  // See EpochFloor. It is as of the last read that found a subscription.
  [[nodiscard]] const Custody& custody() const { return custody_; }
  // Whether a lease from after its start may have a lower epoch all the same.
  [[nodiscard]] bool doubts_floor(const Subscription& one) const {
    return one.has_lost_floor(custody_) || moves_.has_lost_floor(one);
  }
  // Logs once for each subscription that a source may report earlier events as expired.
  void report_lost_floor(const Subscription& one) const;
  // Whether the stored one cannot be read until an operator repairs it.
  [[nodiscard]] bool is_damaged() const { return is_damaged_; }
  // Whether this node has something to store in the registry, which may call for a sweep.
  [[nodiscard]] bool has_news() const { return has_news_; }
  // That of the registry's database, as of this node's last attempt to write.
  [[nodiscard]] std::uint64_t timeline() const { return timeline_; }
  // By the latest running release that has the subscription; null if none runs.
  [[nodiscard]] const SubscriptionSpec* declared(const Subscription& subscription) const;
  // Whether any running release has it with `now` or `oldest`.
  [[nodiscard]] bool needs_start(const Key& key) const;
  // Those whose receivers this node hosts.
  [[nodiscard]] std::map<Key, SubscriptionSpec> hosted() const;
  // See SubscriptionPort.
  bool may_serve(DurableShard& shard) { return knows_enough(shard) && moves_.has_checked(shard); }
  // For a new incarnation of the node.
  void succeed(const RegistryKeeper& former);
  // `done` follows a read that begins after this call.
  void refresh(Done done);
  // Calls each of several databases, so that this node knows their present servers. With only one,
  // `done` runs at once.
  void reach_databases(const std::string& type, Done done);
  // `done` gets ok once that is stored, and the members that answer have read it.
  void change(Edit edit, Done done) { queue({std::move(edit), std::move(done), true}); }
  // Likewise, but it does not wait for the members.
  void store(Edit edit, Done done) { queue({std::move(edit), std::move(done), false}); }

  void step();
  [[nodiscard]] Time next_deadline() const { return std::min(next_read(), moves_.next_deadline()); }
  [[nodiscard]] bool is_busy() const { return is_calling() || has_work() || moves_.is_busy(); }

 private:
  struct Declared {
    SubscriptionSpec spec;
    Time since;         // when this node first heard of it
    bool here = false;  // this node hosts the receiver, so it stores the declaration
    bool needs_start = false;
  };
  struct Change {
    Edit edit;
    Done done;
    bool awaits_members = true;
  };

  [[nodiscard]] bool is_calling() const { return store_.busy() || reads_custody_; }
  [[nodiscard]] bool awaits_read() const {
    return reads_.demanded > reads_.succeeded || !refreshes_.empty();
  }
  [[nodiscard]] bool has_work() const { return awaits_read() || has_news_ || !edits_.empty(); }
  [[nodiscard]] bool has_read_as_member() const {
    return reads_.at_join != 0 && reads_.succeeded >= reads_.at_join;
  }
  bool knows_enough(DurableShard& shard);
  [[nodiscard]] Time next_read() const;
  void queue(Change change);
  void review_releases();
  void presume_declared();
  void review_servers();
  [[nodiscard]] Registry with_own_news(Time sent, std::int64_t now_ms) const;
  void confirm_unused();
  void read();
  void read_custody(const runtime::DocumentStore::Loaded& loaded,
                    const std::function<void(const runtime::DocumentStore::Loaded&)>& done);
  void on_read(const runtime::DocumentStore::Loaded& loaded);
  void adopt(Registry registry);
  void write();
  void end_changes(const Status& outcome);

  const Parts& parts_;
  TimelineFence& fence_;
  runtime::DocumentStore store_;
  Registry registry_;
  Unlisted unlisted_;
  std::uint64_t revision_ = 0, changes_ = 0;
  Custody custody_;
  MoveCheck moves_{parts_, registry_, unlisted_};
  bool reads_custody_ = false;
  mutable std::set<std::uint32_t> reported_floors_;  // by the numbers of their subscriptions
  std::uint64_t timeline_ = parts_.link.database(0)->timeline().number;  // before the last read
  std::map<Key, Declared> declared_;
  std::vector<DatabaseServer> servers_;
  // Runs have no order, so a node stores what it sees only once. Two could otherwise take turns.
  std::optional<std::vector<DatabaseServer>> stored_servers_;
  std::uint64_t seen_releases_ = 0, seen_grants_ = 0;
  struct {
    std::uint64_t demanded = 0, begun = 0, succeeded = 0, failed = 0, at_join = 0;
  } reads_;
  std::vector<Done> refreshes_;
  std::vector<Change> edits_;
  bool has_news_ = false;       // see with_own_news
  bool served_unread_ = false;  // a shard has done without a read
  bool owes_sweeps_ = false, is_damaged_ = false;
  bool was_unused_ = false;  // as far as the former incarnation knew
  enum class Unused : std::uint8_t { unconfirmed, asked, confirmed } unused_{};  // by the members
  Status failure_;                                                               // of the last call
  Time not_before_{}, next_poll_ = kNever;
};

}  // namespace shardbus::subscription

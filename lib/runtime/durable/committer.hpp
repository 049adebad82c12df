// Group commit in one lane of one database: one commit is in flight, and the next takes everything
// that accumulated meanwhile. If the database refuses some of its rows, it is sent again in parts.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "core/output/bisection.hpp"
#include "runtime/durable/followers.hpp"
#include "runtime/durable/outbox.hpp"
#include "runtime/durable/refused_writes.hpp"

namespace shardbus::runtime {

class Committer {
 public:
  struct Parts {
    EntityTable& entities;
    StoreLink& link;
    DurableTable& table;
    Leases& leases;
    Outbox& outbox;
    Dispatcher& dispatcher;
    RefusedWrites& refusals;
    Followers& followers;
    RecentEvents& recent;
  };
  // With `small`, the committer of that lane, this one has the large lane.
  Committer(DataContext& context, Parts parts, std::uint32_t database,
            const Committer* small = nullptr)
      : context_(context),
        parts_(parts),
        database_(database),
        small_(small),
        lane_(small == nullptr ? CommitLane::small : CommitLane::large) {}

  void step();
  [[nodiscard]] Time next_deadline() const {
    if (commit_ == nullptr && !resending_.empty()) return context_.now;
    if (commit_ != nullptr || !parts_.table.has_batches(database_, lane_)) return retry_at_;
    return rest_until_ <= context_.now || parts_.table.full(database_) ? context_.now : rest_until_;
  }
  [[nodiscard]] bool idle() const { return commit_ == nullptr && resending_.empty(); }
  // The node stops: answers everything that is held.
  void abandon(std::string_view why);

 private:
  struct Resend {
    std::unique_ptr<Batch> batch;
    store::Fence fence;
  };

  void gather();
  void take_new(store::Commit& commit);
  void take_part(store::Commit& commit);
  std::unique_ptr<Batch> take(DurableShard& shard);
  [[nodiscard]] bool has_readers(const Record& record, const store::EntityWrite& write) const;
  [[nodiscard]] TimeWanted time_wanted() const;
  void send();
  void finish(std::uint64_t rows);
  // For how long it has had a commit in flight, in all.
  [[nodiscard]] Duration busy_time() const {
    return commit_ == nullptr ? busy_ : busy_ + (context_.now - began_);
  }
  void on_failure(const Status& error);
  void on_refusal(const Status& error);
  // `time_ms` is that of the commit's events, or 0.
  void on_outcomes(const std::vector<store::Outcome>& outcomes, std::int64_t time_ms);
  void release(Batch& batch, const store::ShardCommit& committed, std::int64_t time_ms);
  void bounce(std::unique_ptr<Batch> batch, const store::ShardCommit& refused);
  void discard(Batch& batch, Errc code, const std::string& why);

  DataContext& context_;
  Parts parts_;
  std::uint32_t database_;
  const Committer* small_;
  CommitLane lane_;
  Duration busy_{};
  Duration small_busy_{};  // when the commit began
  Time rest_until_{};
  std::shared_ptr<store::Commit> commit_;
  std::vector<std::unique_ptr<Batch>> batches_;  // of its shards
  std::deque<Resend> resending_;                 // what is left of a refused commit
  core::Bisection search_;
  std::uint64_t numbers_ = 0;
  Time began_{};
  Time sent_{};  // for the first time; `began_` is only the time of the pass
  Time retry_at_ = kNever;
  bool in_doubt_ = false;  // an attempt may have been applied
  bool failing_ = false;   // the last commit was given up
};

}  // namespace shardbus::runtime

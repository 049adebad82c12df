// Runs the entities of this process: within the pass, or on the threads of an executor.
#pragma once

#include <memory>
#include <queue>
#include <vector>

#include "runtime/backends/executor.hpp"
#include "runtime/backends/local_turn.hpp"
#include "runtime/backends/release_waits.hpp"
#include "runtime/backends/wind_down.hpp"

namespace shardbus::runtime {

class LocalBackend final : public Backend {
 public:
  // `executor` may be null.
  LocalBackend(DataContext& context, EntityRuntime& entities, ReleaseNeeds& needs,
               ReleaseWaits& waits, WindDown& wind_down, Executor* executor)
      : context_(context),
        entities_(entities),
        needs_(needs),
        waits_(waits),
        wind_down_(wind_down),
        executor_(executor) {}

  Pause check(EntityShard& shard) override {
    const TypeReleases& releases = *shard.kind.info->releases;
    return releases.holds_any_back() ? Pause::no_store : Pause::none;
  }
  Pause route(Work& work, Letter* letter) override;
  std::uint64_t routed_release(const EntityShard& shard) override {
    const release::DescriptionPtr& own = shard.kind.info->description;
    return own == nullptr ? 0 : own->digest;
  }
  Host& host(const Letter& /*letter*/) override { return entities_.table.own_host(); }
  // While a thread is idle, an entity can only be waiting for its own shard.
  std::uint64_t queue_of(const EntityShard& shard, std::string_view /*method*/) override {
    const bool own = executor_ != nullptr && executor_->has_idle_thread() &&
                     shard.kind.options().max_concurrency == 0 &&
                     !entities_.dispatcher.commit_window(shard.database).limits();
    return own ? shard.id.value + 1 : 0;
  }
  [[nodiscard]] std::size_t assumed_reply_bytes() const override {
    return executor_ == nullptr ? 0 : core::ReplyBudget::kBytes / (16 + 2 * executor_->threads());
  }
  std::shared_ptr<Turn> make_turn(EntityShard& shard) override;
  void start(const std::shared_ptr<Turn>& turn) override;
  void abort(const std::shared_ptr<Turn>& turn) override;
  void resume(const std::shared_ptr<Turn>& turn, std::coroutine_handle<> task) override;
  void cancel(Cell& cell) override;
  // Objects refer to the gate that they were made with.
  bool keeps_objects(const EntityShard& shard) override { return !shard.gate->is_closed(); }
  void abandon(Turn& turn, const std::shared_ptr<Cell>& cell, const Permit& permit) override;
  void expedite(Cell& cell) override;
  bool salvage(EntityShard& shard, Cell& cell, std::shared_ptr<const std::string>& state) override;

  void wake_sleepers();
  [[nodiscard]] Time next_wake() const {
    return std::min(in_order_.empty() ? kNever : in_order_.front().until,
                    sleepers_.empty() ? kNever : sleepers_.top().until);
  }

 private:
  struct Sleeper {
    bool operator<(const Sleeper& other) const { return until > other.until; }

    Time until;
    std::weak_ptr<LocalTurn> turn;
    std::coroutine_handle<> task;
  };

  Pause route_among_releases(Work& work, Letter* letter);
  void post(LocalTurn& turn, std::uint64_t ticket, bool awaited);
  void after_step(LocalTurn& turn);

  DataContext& context_;
  EntityRuntime& entities_;
  ReleaseNeeds& needs_;
  ReleaseWaits& waits_;
  WindDown& wind_down_;
  Executor* executor_;
  std::queue<Sleeper> in_order_;  // equal delays end in order, and need no heap
  std::priority_queue<Sleeper> sleepers_;
};

}  // namespace shardbus::runtime

// Runs the entities of this process: within the pass, or on the threads of an executor.
#pragma once

#include <memory>
#include <queue>
#include <vector>

#include "runtime/backends/executor.hpp"
#include "runtime/backends/local_turn.hpp"
#include "runtime/entity/entity_runtime.hpp"

namespace shardbus::runtime {

class LocalBackend final : public Backend {
 public:
  // `executor` may be null.
  LocalBackend(DataContext& context, EntityRuntime& entities, Executor* executor)
      : context_(context), entities_(entities), executor_(executor) {}

  std::shared_ptr<Turn> make_turn(EntityShard& shard) override;
  void start(const std::shared_ptr<Turn>& turn) override;
  void abort(const std::shared_ptr<Turn>& turn) override;
  void resume(const std::shared_ptr<Turn>& turn, std::coroutine_handle<> task) override;
  void cancel(Cell& cell) override;
  // Objects refer to the gate that they were made with.
  bool keeps_objects(const EntityShard& shard) override { return !shard.gate->is_closed(); }
  void abandon(Turn& turn, const std::shared_ptr<Cell>& cell) override;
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

  void post(LocalTurn& turn, std::uint64_t ticket, bool awaited);
  void after_step(LocalTurn& turn);

  DataContext& context_;
  EntityRuntime& entities_;
  Executor* executor_;
  std::queue<Sleeper> in_order_;  // equal delays end in order, and need no heap
  std::priority_queue<Sleeper> sleepers_;
};

}  // namespace shardbus::runtime

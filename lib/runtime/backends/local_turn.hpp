// One turn of an entity in this process. It runs in steps, each until the next suspension.
//
// Threads: a step runs on one handler thread and uses nothing of the data plane, which may be gone.
// Between steps, the turn belongs to the pass.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

class LocalTurn final : public Turn,
                        public std::enable_shared_from_this<LocalTurn>,
                        public detail::TaskHost,
                        private WaitingCaller {
 public:
  // What a step leaves for the pass.
  struct Wait {
    std::coroutine_handle<> task;
    Time until{};
    UniqueFunction<void()> blocking{};
    TurnWork* owner = nullptr;
  };
  struct Report {
    std::string hook_error;
    CachedList<Wait> waits;
  };

  LocalTurn(EntityTable& table, const EntityShard& of);

  // A step that waits for a thread is run or withdrawn by whoever claims its ticket first.
  std::uint64_t issue_ticket(std::coroutine_handle<> task);
  [[nodiscard]] std::uint64_t ticket() const { return ticket_.load(); }
  bool claim(std::uint64_t ticket) {
    return ticket != 0 && ticket_.compare_exchange_strong(ticket, 0);
  }
  [[nodiscard]] bool started() const override { return ticket() != kFirstTicket; }
  static constexpr std::uint64_t kFirstTicket = 1;

  // Runs the claimed step, on a pool thread.
  void step_claimed();
  // Runs a step within the pass. A null `task` starts the turn.
  void step_inline(std::coroutine_handle<> task);
  [[nodiscard]] Report& report() { return report_; }
  [[nodiscard]] TurnResult& result() { return environment_.result; }

  // Within the pass.
  [[nodiscard]] std::stop_source& cancellation() { return environment_.cancellation; }
  // Before an activation starts; see release::has_unfixed_field.
  void note_unfixed_field() { unfixed_ = true; }
  void make_ready(std::coroutine_handle<> task);
  void start_blocking(Wait wait);
  // No further blocking work starts. False: some is running.
  bool withdraw_blocking() { return (blocking_.fetch_or(kWithdrawn) & ~kWithdrawn) == 0; }
  void adopt(std::shared_ptr<Cell> orphan, Permit permit) {
    orphan_ = std::move(orphan);
    permit_ = std::move(permit);
  }

  void wake(std::coroutine_handle<> task) override;
  void wake_after(std::chrono::nanoseconds delay, std::coroutine_handle<> task) override;
  void run_blocking(UniqueFunction<void()> work, std::coroutine_handle<> task) override;
  void ask(Messenger& via, const Outgoing& message, milliseconds timeout,
           ReplyCallback done) override;
  std::weak_ptr<TaskHost> weak() override { return shared_from_this(); }

 private:
  struct OwnedDelivery;
  static constexpr std::uint32_t kWithdrawn = 1U << 31;

  Result<std::string> prepare_ask(std::string_view headers, milliseconds& timeout) override;
  [[nodiscard]] bool abandoned() const override { return (blocking_ & kWithdrawn) != 0; }
  void step(std::coroutine_handle<> task);
  bool construct();
  void examine_initial_state(std::unique_ptr<Entity>& entity);
  void examine_rollback();
  void capture();
  [[nodiscard]] bool refused() const;
  void refuse(Deliveries all, const ResultError& error);
  Task<> activate();
  Task<> invoke();
  Task<> deactivate();
  [[nodiscard]] Time deadline() const;

  // In this order, the coroutines are destroyed before the entity, and that before its names.
  EntityTable& table_;
  std::shared_ptr<const LocalType> type_;
  EntityMessenger& gate_;  // kept alive by the context
  HandlerEnvironment environment_;
  Context* factory_context_ = &environment_.context;
  std::shared_ptr<Cell> orphan_;
  Permit permit_;
  const DeliveryPort* port_ = nullptr;  // of its only message
  Report report_;
  bool constructed_ = false;
  bool threw_refusal_ = false;
  bool unfixed_ = false;
  std::optional<Task<>> task_;
  std::coroutine_handle<> ticket_task_;
  std::uint64_t tickets_ = 0;
  std::atomic<std::uint64_t> ticket_{0};
  std::atomic<std::uint32_t> blocking_{0};
};

}  // namespace shardbus::runtime

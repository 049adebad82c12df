// One activation of the simulated entity, independent of what runs it. It counts its messages,
// reports them to the ledgers, and draws what each handler does next.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/model/behaviour.hpp"
#include "sim/workload.hpp"

namespace shardbus::sim {

class Counter {
 public:
  // What the host does for one message, in this order.
  struct Plan {
    std::vector<Effect> effects;
    Duration sleep{};
    std::optional<std::uint32_t> callee;  // awaited with Workload::await
    std::string reply;
  };
  // Reports a message to the ledger; only the host knows the node and the generation.
  using Record = std::function<void(const Ticket& ticket, std::uint64_t count)>;

  Counter(Workload& workload, std::string_view id, Record record);
  ~Counter();
  Counter(const Counter&) = delete;
  Counter& operator=(const Counter&) = delete;

  // Around each handler or hook, which must not overlap.
  void enter();
  void exit() { busy_ = false; }
  Plan handle(std::string_view method, std::string_view payload);
  void stop(StopReason reason);

  [[nodiscard]] std::string save();
  void load(std::string_view state);
  [[nodiscard]] std::uint32_t entity() const { return entity_; }
  // It holds a state that is moving. During a move, both ends have such an object.
  [[nodiscard]] bool dormant() const { return dormant_; }

 private:
  void wake();
  std::string add(Ticket ticket);
  void draw_effects(Plan& plan);
  void cancel(Plan& plan, const std::string& timer);

  Workload& workload_;
  std::uint32_t entity_;
  Record record_;
  std::uint64_t count_ = 0;
  std::string last_timer_;
  bool busy_ = false;
  bool active_ = false;
  bool dormant_ = false;
};

}  // namespace shardbus::sim

// Tells to durable entities that started, but whose outcome was lost with a worker or a commit.
#pragma once

#include <vector>

#include "base/model/changes.hpp"
#include "runtime/shared/context.hpp"

namespace shardbus::runtime {

// Running such a tell again could apply it twice, so it becomes a dead letter of its receiver. Only
// the holder of the lease can store that. It is therefore told to the entity as `$interrupted`,
// which waits for the store and moves with the shard like any message.
class InterruptedTells {
 public:
  static constexpr std::string_view kMethod = "$interrupted";

  explicit InterruptedTells(DataContext& context) : context_(context) {}

  void add(store::OutboxMessage tell, std::string_view why);
  // The notices to send. They are bounded by the calls that were open.
  [[nodiscard]] std::vector<store::OutboxMessage> take() { return std::exchange(notices_, {}); }
  [[nodiscard]] bool any() const { return !notices_.empty(); }

  // Turns a notice back into its tell, and returns the reason. Nothing: it is no valid notice.
  static std::optional<std::string> unwrap(store::OutboxMessage& notice);

 private:
  DataContext& context_;
  std::vector<store::OutboxMessage> notices_;
  std::uint64_t numbers_ = 0;
};

}  // namespace shardbus::runtime

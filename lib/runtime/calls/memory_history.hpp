// The operations of one type that is not durable. They move with their shard.
#pragma once

#include "core/shard/operation_window.hpp"
#include "runtime/calls/call.hpp"
#include "runtime/shared/context.hpp"

namespace shardbus::runtime {

class MemoryHistory final : public CallHistory {
 public:
  explicit MemoryHistory(const DataContext& context) : context_(context) {
    set_window(LifecycleOptions().operation_window);
  }
  void set_window(std::size_t size) { finished_.set_limits(size, context_.config.buffered_bytes); }
  [[nodiscard]] std::size_t size() const { return finished_.size(); }

  std::optional<Earlier> find(std::uint64_t shard, std::string_view entity,
                              std::string_view operation) override;
  void open(const CallPtr& call) override;
  bool finish(const CallPtr& call, const ReplyView& reply) override;
  void forget(const Call& call) override { forget(key_of(call)); }
  void forget(const core::OperationKey& key);

  std::vector<SavedOperation> take(ShardId shard);
  void restore(ShardId shard, std::vector<SavedOperation> operations);

 private:
  static core::OperationKey key_of(const Call& call) {
    return {static_cast<std::uint32_t>(call.shard), call.entity, call.operation};
  }

  const DataContext& context_;
  core::OperationWindow finished_;
  std::map<core::OperationKey, CallPtr> open_;
};

}  // namespace shardbus::runtime

// The operations of one durable entity. Each is stored in the commit that has its effects.
#pragma once

#include "runtime/calls/call.hpp"
#include "runtime/durable/operation_index.hpp"

namespace shardbus::runtime {

class DurableTable;
struct Record;

// Loader has looked up an id before it is asked for here.
class StoredHistory final : public CallHistory {
 public:
  StoredHistory(DurableTable& table, Record& record, Usage& hashes, std::uint64_t secret,
                const std::vector<std::string>& loaded)
      : table_(table), record_(record), index_(hashes, secret, loaded) {}
  [[nodiscard]] OperationIndex& index() { return index_; }
  // Adds the call's id and reply to the next commit.
  void write(Call& call);
  [[nodiscard]] bool is_current_tick(const wire::Headers& headers) const;

  std::optional<Earlier> find(std::uint64_t shard, std::string_view entity,
                              std::string_view operation) override;
  [[nodiscard]] bool diverges(const wire::Headers& headers) const override;
  std::optional<OwnedReply> objection(const wire::Headers& headers) override;
  void open(const CallPtr& call) override {
    index_.set(call->operation, {OperationIndex::State::open, call});
  }
  bool finish(const CallPtr& call, const ReplyView& reply) override;
  // From now on, only the store decides whether it may run again.
  void forget(const Call& call) override { index_.erase(call.operation); }

 private:
  DurableTable& table_;
  Record& record_;
  OperationIndex index_;
};

}  // namespace shardbus::runtime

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
  // The operation that must have been applied before this one. Empty if there is none, or if it is
  // known to be committed.
  [[nodiscard]] std::string_view predecessor(const wire::Headers& headers) const;
  [[nodiscard]] bool is_current_tick(const wire::Headers& headers) const;

  std::optional<Earlier> find(std::uint64_t shard, std::string_view entity,
                              std::string_view operation) override;
  [[nodiscard]] bool diverges(const wire::Headers& headers) const override;
  std::optional<OwnedReply> objection(const wire::Headers& headers) override;
  void on_repeat(const wire::Headers& headers) override;
  void open(const CallPtr& call) override;
  bool finish(const CallPtr& call, const ReplyView& reply) override;
  void forget(const Call& call) override;

 private:
  using Skipped = std::pair<std::string, std::string>;

  DurableTable& table_;
  Record& record_;
  OperationIndex index_;
  // Stored tells that were answered as repeats, each with the message before it.
  std::vector<Skipped> skipped_;
  std::string last_applied_;  // of an outbox, which usually names it in its next message
};

}  // namespace shardbus::runtime

// Deduplicates by operation id. A message is checked when its turn starts, so a queued one has no
// state here and moves freely. Replies come back through an ask slot, since ports can be passed on.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "core/shard/operation_window.hpp"
#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

std::string conflict_text(std::string_view operation);

class Operations {
 public:
  // A reply is awaited at least this long, because a retry may follow its caller's timeout.
  static constexpr Duration kReplyWait = std::chrono::minutes(10);
  static constexpr std::size_t kCallersMax = 1024;  // that wait for one operation

  Operations(DataContext& context, AskTable& asks) : context_(context), asks_(asks) {}

  [[nodiscard]] bool is_repeat(const EntityShard& shard, const Letter& letter);
  // False: it must not run, and has been answered or will be.
  bool begin(const EntityShard& shard, Letter& letter);
  // Undoes `begin` for a message that did not run.
  struct Caller {
    ReplyAddress address;
    Time deadline = kNever;
  };
  Caller abort(const EntityShard& shard, const wire::Message& message);

  // For an outbox message, which its sender made as a tell. Once the handler has ended it is
  // acknowledged, even if the handler kept the port.
  void on_handled(const EntityShard& shard, const Letter& letter);
  // Its handler was lost, so the outbox may deliver it again.
  void on_abandoned(const EntityShard& shard, const Letter& letter, std::string_view why);

  // Operations without a reply so far are saved as unknown_outcome.
  std::vector<SavedOperation> take(const EntityShard& shard);
  void restore(const EntityShard& shard, std::vector<SavedOperation> operations);
  [[nodiscard]] std::size_t size() const;

 private:
  struct Pending {
    core::OperationKey key;
    std::uint64_t fingerprint = 0;
    std::uint64_t slot = 0;
    bool moved = false;
    std::vector<Caller> callers{};  // the first sent the message that runs
  };
  struct OfType {
    core::OperationWindow finished;
    std::map<core::OperationKey, std::shared_ptr<Pending>> pending;
  };

  OfType& of(const EntityShard& shard);
  void join(Pending& pending, const Caller& caller);
  void finish(OfType& type, Pending& pending, const ReplyView& reply);

  DataContext& context_;
  AskTable& asks_;
  std::map<std::uint32_t, OfType> types_;
};

}  // namespace shardbus::runtime

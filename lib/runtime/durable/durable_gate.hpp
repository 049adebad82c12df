// The messenger of durable entities in this process. A handler's tells and replies become part of
// its turn. Asks, and whatever is sent from outside a handler, wait until the shard's finished
// turns are committed.
#pragma once

#include <atomic>
#include <memory>

#include "runtime/entity/completions.hpp"
#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// Threads: any.
class DurableGate final : public SavingMessenger, public std::enable_shared_from_this<DurableGate> {
 public:
  // Shared by the gates of a node.
  using WaitingBytes = std::shared_ptr<std::atomic<std::size_t>>;

  DurableGate(DurablePort& port, EntityShard& shard, std::shared_ptr<Completions> completions,
              WaitingBytes waiting)
      : port_(port),
        shard_(shard),
        gate_(shard.gate),
        completions_(std::move(completions)),
        waiting_(std::move(waiting)) {}

  Status tell(const Outgoing& message) override;
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override;
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override;
  Status answer(const ReplyAddress& to, const ReplyView& reply) override;
  Status answer_for(const ActivationName& holder, const ReplyAddress& to,
                    const ReplyView& reply) override;

 private:
  class Delayed;

  // Of the handler on this thread; null outside one.
  [[nodiscard]] DurableTurn* turn() const;
  [[nodiscard]] Status check_room() const;
  // Calls `send` exactly once: with false if the commit failed or the node stopped.
  void after_commit(std::size_t bytes, UniqueFunction<void(bool)> send);

  DurablePort& port_;  // these two only within a completion
  EntityShard& shard_;
  std::shared_ptr<OutputGate> gate_;
  std::shared_ptr<Completions> completions_;
  WaitingBytes waiting_;
};

}  // namespace shardbus::runtime

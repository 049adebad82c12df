// The messenger of a shard's entities in this process, for one stay on this node.
#pragma once

#include "runtime/entity/completions.hpp"
#include "runtime/entity/handler_scope.hpp"
#include "runtime/entity/outputs.hpp"

namespace shardbus::runtime {

struct EntityShard;

// The tells and replies of a durable handler join its TurnResult. Whatever else has to wait goes to
// Outputs. Once the messenger is closed, or the lease of a strict type has ended, another owner may
// be running: messages are refused and replies become unknown_outcome.
//
// Threads: any.
class EntityMessenger final : public Messenger,
                              public std::enable_shared_from_this<EntityMessenger> {
 public:
  // How the durable entities of a node reach the pass.
  struct Inlet {
    std::shared_ptr<Completions> completions;
    Outputs& outputs;  // only within a completion
    std::atomic<std::size_t> bytes{0};
  };

  // `lease` is null unless the type is strict, and `inlet` unless it is durable.
  EntityMessenger(std::shared_ptr<NodeMessenger> node, EntityShard& shard,
                  std::shared_ptr<const StrictRight> lease, std::shared_ptr<Inlet> inlet)
      : node_(std::move(node)), shard_(shard), lease_(std::move(lease)), inlet_(std::move(inlet)) {}

  void close() { closed_.store(true, std::memory_order_relaxed); }
  [[nodiscard]] bool is_closed() const { return closed_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool is_open() const {
    return !is_closed() && (lease_ == nullptr || lease_->holds());
  }
  [[nodiscard]] NodeMessenger& node() const { return *node_; }

  Status tell(const Outgoing& message) override;
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override;
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override;
  Status answer(const ReplyAddress& to, const ReplyView& reply) override;
  // As `answer`, for a port that the durable `holder` was given. Code that answers outside a
  // handler may have changed the entity, so the entity is saved first.
  Status answer_for(const ActivationName& holder, const ReplyAddress& to, const ReplyView& reply);

 private:
  // Of the handler on this thread, if it sends through this messenger; the second only if it is
  // durable.
  [[nodiscard]] HandlerEnvironment* handler() const;
  [[nodiscard]] DurableTurn* turn() const;
  // The turn for which this thread acts outside its handler.
  [[nodiscard]] TurnWork* started_by() const;
  [[nodiscard]] Outgoing labelled(Outgoing message, std::string& headers,
                                  bool stored = false) const;
  [[nodiscard]] bool may_send() const;
  [[nodiscard]] Status check_room() const;
  Status answer_checked(const ReplyAddress& to, const ReplyView& reply);
  Status send_reply(const ReplyAddress& to, const ReplyView& reply);
  [[nodiscard]] OutputSource source() const;
  // Calls `send` exactly once: with false if the commit failed, or the messenger or node has ended.
  void after_commit(std::size_t bytes, Send send);

  std::shared_ptr<NodeMessenger> node_;
  EntityShard& shard_;  // only within a completion
  std::shared_ptr<const StrictRight> lease_;
  std::shared_ptr<Inlet> inlet_;
  std::atomic<bool> closed_{false};
};

}  // namespace shardbus::runtime

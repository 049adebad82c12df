// The one path by which the output of this process's entities leaves them.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/asks/ask_table.hpp"
#include "runtime/shared/strict_right.hpp"
#include "shardbus/message.hpp"

namespace shardbus::runtime {

// What the entity runtime needs from its node. Threads: any.
class NodeMessenger : public Messenger {
 public:
  // As `answer`, but through HeldReplies.
  virtual Status answer_by_right(const ReplyAddress& to, const ReplyView& reply) = 0;

  // Within a pass, for a tell whose caller has gone on: full queues take it all the same.
  virtual Status keep_tell(const Outgoing& message) { return tell(message); }
  // The defaults suit a single thread that is always inside a pass.
  virtual void run_in_pass(UniqueFunction<void()> work) { work(); }
  virtual void run_blocking(UniqueFunction<void()> work) { work(); }
  // One at a time, and never behind the application's blocking work.
  virtual void run_store_call(UniqueFunction<void()> work) { work(); }
  // Whether the calling thread may wait for a pass.
  [[nodiscard]] virtual bool may_block() const { return false; }
  // The checks of `tell`, without sending.
  [[nodiscard]] virtual Status validate(const Outgoing& /*message*/) const { return {}; }
};

// The messenger of a shard's entities, for one stay on this node. Once it is closed, or the lease
// of a strict type has ended, another owner may be running: messages are refused and replies become
// unknown_outcome.
//
// Threads: any.
class OutputGate final : public Messenger {
 public:
  // `lease`: null unless the type is strict.
  OutputGate(std::shared_ptr<NodeMessenger> node, std::shared_ptr<const StrictRight> lease)
      : node_(std::move(node)), lease_(std::move(lease)) {}

  void close() { closed_.store(true, std::memory_order_relaxed); }
  [[nodiscard]] bool is_closed() const { return closed_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool is_open() const {
    return !is_closed() && (lease_ == nullptr || lease_->holds());
  }
  [[nodiscard]] NodeMessenger& node() const { return *node_; }

  Status tell(const Outgoing& message) override;
  Status keep_tell(const Outgoing& message);  // see NodeMessenger
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override;
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override;
  Status answer(const ReplyAddress& to, const ReplyView& reply) override;

 private:
  Status answer_checked(const ReplyAddress& to, const ReplyView& reply);

  std::shared_ptr<NodeMessenger> node_;
  std::shared_ptr<const StrictRight> lease_;
  std::atomic<bool> closed_{false};
};

// Replies of strict types, held until just before the flush and checked against the lease again:
// the process may pause in between.
class HeldReplies {
 public:
  HeldReplies(DataContext& context, AskTable& asks) : context_(context), asks_(asks) {}

  void hold(const ReplyAddress& to, const ReplyView& reply);
  // False: there were none.
  bool release() { return !held_.empty() && release_all(); }

 private:
  struct Held {
    ReplyAddress to;
    Errc error = Errc::ok;
    std::string text;
    std::string payload;
  };

  bool release_all();

  DataContext& context_;
  AskTable& asks_;
  std::vector<Held> held_;
  std::size_t bytes_ = 0;
};

}  // namespace shardbus::runtime

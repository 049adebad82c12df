// What the entity runtime needs from its node. Threads: any.
#pragma once

#include "shardbus/message.hpp"

namespace shardbus::runtime {

class NodeMessenger : public Messenger {
 public:
  // As `answer`, but through Outputs::after_lease_check.
  virtual Status answer_by_right(const ReplyAddress& to, const ReplyView& reply) = 0;

  // Within a pass, for a tell whose caller has gone on: full queues take it all the same.
  virtual Status keep_tell(const Outgoing& message) { return tell(message); }
  // The defaults suit a single thread that is always inside a pass.
  virtual void run_in_pass(UniqueFunction<void()> work) { work(); }
  virtual Status prepare_blocking() { return {}; }
  virtual void run_blocking(UniqueFunction<void()> work) { work(); }
  // One at a time, and never behind the application's blocking work.
  virtual void run_store_call(UniqueFunction<void()> work) { work(); }
  // Whether the calling thread may wait for a pass.
  [[nodiscard]] virtual bool may_block() const { return false; }
  // See Context::now.
  [[nodiscard]] virtual std::chrono::system_clock::time_point app_time() const { return {}; }
  // The checks of `tell`, without sending.
  [[nodiscard]] virtual Status validate(const Outgoing& /*message*/) const { return {}; }
};

}  // namespace shardbus::runtime

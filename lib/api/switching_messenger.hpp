// Keeps the addresses of a TestCluster valid when it replaces its node.
#pragma once

#include <memory>
#include <mutex>
#include <utility>

#include "shardbus/message.hpp"

namespace shardbus::detail {

class SwitchingMessenger final : public Messenger {
 public:
  explicit SwitchingMessenger(std::shared_ptr<Messenger> target) : target_(std::move(target)) {}

  void switch_to(std::shared_ptr<Messenger> target) {
    const std::lock_guard lock(mutex_);
    target_.swap(target);
  }

  Status tell(const Outgoing& message) override { return target()->tell(message); }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    target()->ask(message, timeout, std::move(done));
  }
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    return target()->ask_and_wait(message, timeout);
  }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return target()->answer(to, reply);
  }

 private:
  std::shared_ptr<Messenger> target() {
    const std::lock_guard lock(mutex_);
    return target_;
  }

  std::mutex mutex_;
  std::shared_ptr<Messenger> target_;  // guarded by mutex_
};

}  // namespace shardbus::detail

// Ties what a durable handler of this process starts to its turn.
#pragma once

#include <mutex>

#include "runtime/entity/handler_scope.hpp"

namespace shardbus::runtime {

// Blocking work, the callbacks of asks, and whoever has an address from the turn's context all act
// for the turn. Their tells join its commit while it runs, and are refused once it is rolled back.
// As a Messenger, it is what those addresses send through.
//
// Threads: any.
class TurnWork final : public Messenger, public std::enable_shared_from_this<TurnWork> {
 public:
  // While it exists, this thread acts for `work`, which may be null.
  class Acting {
   public:
    explicit Acting(TurnWork* work) : before_(std::exchange(slot(), work)) {}
    ~Acting() { slot() = before_; }
    Acting(const Acting&) = delete;
    Acting& operator=(const Acting&) = delete;

   private:
    TurnWork* before_;
  };

  TurnWork(std::shared_ptr<Messenger> via, std::shared_ptr<GuardedObject> object,
           ActivationName owner)
      : via_(std::move(via)), object_(std::move(object)), owner_(std::move(owner)) {}
  // That of a durable handler, on its own thread. It is made on first use.
  static const std::shared_ptr<TurnWork>& of(const HandlerEnvironment& handler);
  // Null unless this thread acts for a turn that sends through `via`.
  static TurnWork* acting(const Messenger& via);

  // Nothing: the turn has ended, and `tell` is unchanged. Errors: too_large.
  std::optional<Status> hold(store::OutboxMessage& tell);
  // Appends the held tells to `changes`. After the `last` call, no more are held.
  void collect(Changes& changes, bool last);
  void undo() { undone_ = true; }
  [[nodiscard]] bool is_undone() const { return undone_; }
  [[nodiscard]] const ActivationName& owner() const { return owner_; }
  // Its entity, if a callback may have changed that since it was last saved.
  [[nodiscard]] std::optional<ActivationName> unsaved_owner() const {
    return object_->disturbed ? std::optional(owner_) : std::nullopt;
  }
  // The result acts for the turn, and has the object's state examined afterwards.
  ReplyCallback adopt(ReplyCallback callback);

  Status tell(const Outgoing& message) override;
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override;
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override;
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return via_->answer(to, reply);
  }

 private:
  static TurnWork*& slot();
  // An address may be kept, and then be used by the work of a later turn.
  TurnWork* sender() { return acting(*via_) != nullptr ? slot() : this; }

  const std::shared_ptr<Messenger> via_;
  const std::shared_ptr<GuardedObject> object_;
  const ActivationName owner_;
  std::atomic<bool> undone_{false};
  std::mutex mutex_;
  std::vector<store::OutboxMessage> held_;
  std::size_t held_bytes_ = 0;
  bool ended_ = false;
};

}  // namespace shardbus::runtime

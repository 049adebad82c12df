// The messenger behind EntityRef::with_retry.
#include <chrono>
#include <memory>
#include <utility>

#include "api/hotkeys/caching_messenger.hpp"
#include "api/operation.hpp"
#include "api/reply_source.hpp"
#include "api/retried_ask.hpp"
#include "runtime/entity/handler_scope.hpp"
#include "shardbus/entity_ref.hpp"
#include "wire/calls_codec.hpp"
#include "wire/enqueue_codec.hpp"

namespace shardbus {

std::optional<std::chrono::milliseconds> retry_after(const Status& error) {
  if (error.code() != Errc::overloaded) return std::nullopt;
  return wire::unpack_retry_after(error.details());
}

}  // namespace shardbus

namespace shardbus::detail {
namespace {

Time retry_clock() {
  return Time{} + std::chrono::steady_clock::now().time_since_epoch();
}

struct RetryCall {
  RetryCall(std::shared_ptr<Messenger> inner, const AskRetryPolicy& policy, const Outgoing& message,
            milliseconds timeout, ReplyCallback then)
      : via(std::move(inner)),
        steps(policy, message, timeout, retry_clock()),
        done(std::move(then)) {}

  std::shared_ptr<Messenger> via;
  RetriedAsk steps;
  ReplyCallback done;
};

void run_step(const std::shared_ptr<RetryCall>& call) {
  call->via->ask(call->steps.request(), call->steps.timeout(),
                 [call = call](const ReplyView& reply) {
                   if (call->steps.advance(reply, retry_clock())) return run_step(call);
                   const Status& failure = call->steps.failure();
                   call->done(failure.ok() ? reply : ReplyView::of(failure));
                 });
}

class RetryMessenger final : public Messenger, public ReplySource {
 public:
  RetryMessenger(std::shared_ptr<Messenger> inner, const AskRetryPolicy& policy)
      : inner_(std::move(inner)), policy_(policy), valid_(check_retry_policy(policy)) {}

  Status tell(const Outgoing& message) override { return inner_->tell(message); }

  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    if (!valid_) return done({valid_.code(), valid_.text(), {}});
    if (!repeatable(message)) return inner_->ask(message, timeout, std::move(done));
    run_step(std::make_shared<RetryCall>(inner_, policy_, message, timeout, std::move(done)));
  }

  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    if (!valid_) return valid_;
    if (!repeatable(message)) return inner_->ask_and_wait(message, timeout);
    // Past a handler's deadline, every step would end at once, including the backoff.
    const runtime::HandlerEnvironment* const handler = runtime::HandlerScope::current();
    if (handler != nullptr && handler->caller != nullptr) {
      if (auto in_time = handler->caller->prepare_ask({}, timeout); !in_time) return in_time;
    }
    RetriedAsk steps(policy_, message, timeout, retry_clock());
    for (;;) {
      Result<std::string> reply = inner_->ask_and_wait(steps.request(), steps.timeout());
      const ReplyView view = reply ? ReplyView{Errc::ok, {}, *reply} : ReplyView::of(reply.error());
      if (steps.advance(view, retry_clock())) continue;
      if (steps.failure().ok()) return reply;
      return steps.failure();
    }
  }

  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return inner_->answer(to, reply);
  }

  [[nodiscard]] const std::shared_ptr<Messenger>& inner() const { return inner_; }
  [[nodiscard]] std::string reply_source() const override { return reply_source_of(*inner_); }
  [[nodiscard]] const AskRetryPolicy& policy() const { return policy_; }

 private:
  // Nodes do not deduplicate administrative asks.
  static bool repeatable(const Outgoing& message) {
    return !message.type.starts_with('$') || message.type == wire::kEnqueue;
  }

  std::shared_ptr<Messenger> inner_;
  AskRetryPolicy policy_;
  Status valid_;
};

}  // namespace

std::optional<AskRetryPolicy> take_retry(std::shared_ptr<Messenger>& via) {
  const auto retry = as_wrapper<RetryMessenger>(via);
  if (retry == nullptr) return std::nullopt;
  via = retry->inner();
  return retry->policy();
}

// A given operation id stays outermost, so that none is generated; a new policy replaces the old.
std::shared_ptr<Messenger> with_retry(std::shared_ptr<Messenger> via,
                                      const AskRetryPolicy& policy) {
  if (auto id = take_operation(via))
    return with_operation(with_retry(std::move(via), policy), std::move(*id));
  // Beneath a cache, one retried ask serves all who share it.
  if (const auto cache = as_wrapper<CachingMessenger>(via))
    return cache->over(with_retry(cache->inner(), policy));
  (void)take_retry(via);
  return std::make_shared<RetryMessenger>(std::move(via), policy);
}

}  // namespace shardbus::detail

// The messenger behind EntityRef::with_cancellation.
#include "api/hotkeys/caching_messenger.hpp"
#include "api/operation.hpp"
#include "api/reply_source.hpp"
#include "shardbus/entity_ref.hpp"
#include "wire/watch_codec.hpp"

namespace shardbus::detail {

namespace {

class CancellingMessenger final : public Messenger, public ReplySource {
 public:
  CancellingMessenger(std::shared_ptr<Messenger> inner, std::stop_token stop)
      : inner_(std::move(inner)), stop_(std::move(stop)) {}

  Status tell(const Outgoing& message) override { return inner_->tell(message); }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    if (message.type == wire::kWatch && message.stop != nullptr)
      return ask_for_watch(message, timeout, std::move(done));
    inner_->ask(stoppable(message), timeout, std::move(done));
  }
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    return inner_->ask_and_wait(stoppable(message), timeout);
  }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return inner_->answer(to, reply);
  }
  [[nodiscard]] std::string reply_source() const override { return reply_source_of(*inner_); }

 private:
  // A watch has a token of its own, for `close`. Either ends it.
  void ask_for_watch(Outgoing message, milliseconds timeout, ReplyCallback done) {
    std::stop_source either;
    const std::stop_token token = either.get_token();
    auto stop = [either]() mutable { either.request_stop(); };
    using Link = std::stop_callback<decltype(stop)>;
    auto links =
        std::pair(std::make_unique<Link>(stop_, stop), std::make_unique<Link>(*message.stop, stop));
    message.stop = &token;
    inner_->ask(message, timeout,
                [links = std::move(links), done = std::move(done)](const ReplyView& reply) mutable {
                  done(reply);
                });
  }

  // The token that was given last wins.
  [[nodiscard]] Outgoing stoppable(Outgoing message) const {
    if (message.stop == nullptr) message.stop = &stop_;
    return message;
  }

  std::shared_ptr<Messenger> inner_;
  std::stop_token stop_;
};

}  // namespace

// It goes beneath a retry policy, so that it cancels each attempt and each backoff.
std::shared_ptr<Messenger> with_cancellation(std::shared_ptr<Messenger> via, std::stop_token stop) {
  if (take_nil_refusal(via))
    return refusing_nil(with_cancellation(std::move(via), std::move(stop)));
  if (auto id = take_operation(via))
    return with_operation(with_cancellation(std::move(via), std::move(stop)), std::move(*id));
  if (const auto cache = std::dynamic_pointer_cast<CachingMessenger>(via))
    return cache->over(with_cancellation(cache->inner(), std::move(stop)));
  if (const auto retry = take_retry(via))
    return with_retry(with_cancellation(std::move(via), std::move(stop)), *retry);
  return std::make_shared<CancellingMessenger>(std::move(via), std::move(stop));
}

}  // namespace shardbus::detail

// The messenger behind EntityRef::with_trace.
#include <utility>

#include "api/hotkeys/caching_messenger.hpp"
#include "api/operation.hpp"
#include "api/reply_source.hpp"
#include "shardbus/entity_ref.hpp"
#include "wire/trace_context.hpp"

namespace shardbus::detail {
namespace {

class TraceMessenger final : public Messenger, public ReplySource {
 public:
  TraceMessenger(std::shared_ptr<Messenger> inner, std::string parent, std::string state)
      : inner_(std::move(inner)), parent_(std::move(parent)), state_(std::move(state)) {}

  Status tell(const Outgoing& message) override {
    std::string headers;
    return inner_->tell(traced(message, headers));
  }
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    std::string headers;
    inner_->ask(traced(message, headers), timeout, std::move(done));
  }
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    std::string headers;
    return inner_->ask_and_wait(traced(message, headers), timeout);
  }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return inner_->answer(to, reply);
  }

  [[nodiscard]] const std::shared_ptr<Messenger>& inner() const { return inner_; }
  [[nodiscard]] std::string reply_source() const override { return reply_source_of(*inner_); }

 private:
  Outgoing traced(Outgoing message, std::string& headers) const {
    message.headers = headers = wire::with_trace(message.headers, parent_, state_);
    return message;
  }

  std::shared_ptr<Messenger> inner_;
  std::string parent_, state_;
};

}  // namespace

// It goes beneath an operation id, a cache and a retry policy, which must stay where with_retry
// finds them.
std::shared_ptr<Messenger> with_trace(std::shared_ptr<Messenger> via, std::string_view traceparent,
                                      std::string_view tracestate) {
  const auto parent = wire::parse_traceparent(traceparent);
  if (!parent) return via;
  const std::optional<std::string> operation = take_operation(via);
  const auto cache = std::dynamic_pointer_cast<CachingMessenger>(via);
  if (cache) via = cache->inner();
  const std::optional<AskRetryPolicy> retry = take_retry(via);
  if (const auto old = std::dynamic_pointer_cast<TraceMessenger>(via)) via = old->inner();
  via = std::make_shared<TraceMessenger>(std::move(via), parent->text(), std::string(tracestate));
  if (retry) via = with_retry(std::move(via), *retry);
  if (cache) via = cache->over(std::move(via));
  return operation ? with_operation(std::move(via), *operation) : via;
}

}  // namespace shardbus::detail

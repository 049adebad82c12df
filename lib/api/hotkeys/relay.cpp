#include "api/hotkeys/relay.hpp"

#include <algorithm>
#include <future>
#include <stdexcept>
#include <utility>

#include "base/model/behaviour.hpp"
#include "runtime/entity/handler_scope.hpp"
#include "runtime/node/handler_threads.hpp"
#include "transport/now.hpp"
#include "transport/reactor.hpp"
#include "wire/headers.hpp"

namespace shardbus::detail {

ReadMethods::ReadMethods(std::vector<std::string> names) : names_(std::move(names)) {
  if (names_.empty()) throw std::invalid_argument("`reads` is empty; name the read-only methods");
}

bool ReadMethods::has(std::string_view method) const {
  return std::ranges::find(names_, method) != names_.end();
}

std::optional<std::string_view> operation_of(const Outgoing& message) {
  return wire::parse_headers(message.headers).operation;
}

milliseconds time_until(Time deadline) {
  return std::chrono::ceil<milliseconds>(deadline - transport::now());
}

Result<std::string> ask_blocking(Messenger& via, const Outgoing& message, milliseconds timeout) {
  // A durable handler's ask waits for a commit before its timeout begins to count.
  constexpr milliseconds kGrace{1000};
  if (transport::Reactor::inside_pass()) {
    return Status(Errc::would_deadlock,
                  "use the callback or awaitable form inside handlers and callbacks");
  }
  Outgoing chained = message;
  Result<std::string> headers = std::string();
  const runtime::HandlerEnvironment* const handler = runtime::HandlerScope::current();
  if (handler != nullptr && handler->caller != nullptr) {
    headers = handler->caller->prepare_ask(message.headers, timeout);
    if (!headers) return headers;
    chained.headers = *headers;
  }
  std::promise<Result<std::string>> promise;
  std::future<Result<std::string>> outcome = promise.get_future();
  via.ask(chained, timeout, [promise = std::move(promise)](const ReplyView& reply) mutable {
    if (reply.ok()) return promise.set_value(std::string(reply.payload));
    promise.set_value(reply.status());
  });
  if (outcome.wait_for(milliseconds(0)) == std::future_status::ready) return outcome.get();
  const runtime::HandlerThreads::Blocked blocked;
  if (outcome.wait_for(std::min(timeout, kLongestDelay) + kGrace) != std::future_status::ready)
    return Status(Errc::timeout);
  return outcome.get();
}

}  // namespace shardbus::detail

// EntityRef::tell_wait.
#include <algorithm>
#include <thread>

#include "api/tell_patience.hpp"
#include "base/model/behaviour.hpp"
#include "runtime/entity/handler_scope.hpp"
#include "shardbus/entity_ref.hpp"
#include "transport/reactor.hpp"

namespace shardbus::detail {

// It polls, because room may appear in any of several queues, on this node or another.
Status tell_wait(Messenger& via, const Outgoing& message, milliseconds timeout) {
  constexpr Duration kLongestPause = milliseconds(4);
  const auto attempt = [&](milliseconds left) {
    const TellPatience patience(std::clamp(left, milliseconds(0), kLongestDelay));
    return via.tell(message);
  };
  Status outcome = attempt(timeout);
  if (outcome.code() != Errc::overloaded) return outcome;
  if (transport::Reactor::inside_pass() || runtime::HandlerScope::current() != nullptr) {
    return {Errc::would_deadlock,
            "there is no room for the tell, and a handler or callback must not wait for it; "
            "use tell, and try again after a sleep or from a timer"};
  }
  const Time until = transport::now() + std::clamp(timeout, milliseconds(0), kLongestDelay);
  Duration pause = std::chrono::microseconds(125);
  while (outcome.code() == Errc::overloaded && transport::now() < until) {
    std::this_thread::sleep_for(pause);
    pause = std::min(2 * pause, kLongestPause);
    outcome = attempt(std::chrono::ceil<milliseconds>(until - transport::now()));
  }
  return outcome;
}

}  // namespace shardbus::detail

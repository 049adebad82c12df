// The blocking form of an ask.
#pragma once

#include <optional>
#include <string>

#include "shardbus/message.hpp"
#include "transport/waiting.hpp"

namespace shardbus::transport {

// Runs `ask` with a callback and waits until that was called. `passes`: where it will be called,
// see Reactor::start_and_wait.
template <class Passes, class Ask>
Result<std::string> wait_for_reply(Passes& passes, Ask ask) {
  Waiting waiting;
  std::optional<Result<std::string>> result;
  passes.start_and_wait(waiting, [&] {
    ask([&](const ReplyView& reply) {
      if (reply.ok()) {
        result.emplace(std::string(reply.payload));
      } else {
        result.emplace(reply.status());
      }
      waiting.end();
    });
  });
  return std::move(*result);
}

}  // namespace shardbus::transport

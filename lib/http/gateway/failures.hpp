// Keeps the text of a handler's exception, which may hold a secret, from the gateway's callers.
#pragma once

#include <random>
#include <set>

#include "http/gateway/node_asks.hpp"
#include "http/server/message.hpp"
#include "shardbus/gateway.hpp"

namespace shardbus::http {

// The text of a 500 is sent only if the node has said that the type is not defined. Otherwise the
// response has an id, under which the log has the text. Threads: the server's.
class Failures {
 public:
  struct Call {
    std::string type, method;
  };

  Failures(LogSink log, bool withholds_all, NodeAsks node)
      : log_(std::move(log)), withholds_all_(withholds_all), node_(std::move(node)) {}

  // Gives `done` the response for an error of the call, now or later.
  void explain(Call call, const Status& error, UniqueFunction<void(Response)> done);

 private:
  Response withheld(const Call& call, const Status& error);

  const LogSink log_;
  const bool withholds_all_;
  NodeAsks node_;
  std::set<std::string> defined_;  // types that have been, which saves asking again
  std::mt19937_64 ids_{std::uint64_t{std::random_device()()} << 32U | std::random_device()()};
};

}  // namespace shardbus::http

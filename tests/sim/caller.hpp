// Something the workload can send through: a node or a client.
#pragma once

#include <functional>

#include "base/ids.hpp"
#include "base/time.hpp"
#include "shardbus/message.hpp"

namespace shardbus::sim {

class Caller {
 public:
  virtual ~Caller() = default;
  virtual Status tell(const Outgoing& message) = 0;
  virtual void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) = 0;
  // Its identity in the ledger; kNoNode once it has stopped.
  [[nodiscard]] virtual NodeKey caller() const = 0;

  std::function<Time()> now;  // on its own clock
  Duration grace{};           // how long after its timeout an ask may end by design
  bool calling = true;        // false: the workload sends nothing new through it
};

class CancellingCaller : public Caller {
 public:
  // As `ask`. The result names the ask in `cancel`, for as long as it is open.
  virtual std::uint64_t open_ask(const Outgoing& message, milliseconds timeout,
                                 ReplyCallback done) = 0;
  virtual void cancel(std::uint64_t ask, std::string_view type, std::string_view id) = 0;
};

}  // namespace shardbus::sim

// Tells and asks that the handlers of a worker send over its session.
#pragma once

#include <map>
#include <string>

#include "sim/worker_session.hpp"
#include "wire/lifecycle_codec.hpp"

namespace shardbus::sim {

class WorkerCalls final : private CancellingCaller {
 public:
  explicit WorkerCalls(WorkerSession& session);

  // Asks `callee` on behalf of a running turn. `done` is dropped if the session ends.
  void await(const wire::Invoke& turn, std::uint32_t callee, std::function<void()> done);
  // Both name the sender of the next messages: a turn, or an activation outside its turns.
  CancellingCaller& from(const wire::Invoke& turn);
  Caller& from(std::uint64_t activation);
  void cancel(std::uint64_t ask, std::string_view type, std::string_view id) override;
  void on_reply(const wire::Reply& reply);
  void on_session_end();

 private:
  Status tell(const Outgoing& message) override;
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override;
  std::uint64_t open_ask(const Outgoing& message, milliseconds timeout,
                         ReplyCallback done) override;
  [[nodiscard]] NodeKey caller() const override { return session_.key(); }

  WorkerSession& session_;
  std::string tell_headers_;
  std::string ask_headers_;
  std::map<std::string, ReplyCallback> open_;  // by correlation
  std::uint64_t last_ask_ = 0;
};

}  // namespace shardbus::sim

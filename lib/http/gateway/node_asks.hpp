// Administrative asks of the gateway's own node, for a thread that must not wait.
#pragma once

#include "http/gateway/json.hpp"
#include "http/server/mailbox.hpp"
#include "shardbus/entity_ref.hpp"

namespace shardbus::http {

// Threads: the server's. `done` runs there too, unless the server has ended by then.
class NodeAsks {
 public:
  using Done = UniqueFunction<void(const Result<std::string>&)>;

  NodeAsks(std::shared_ptr<Messenger> via, std::shared_ptr<Mailbox> mailbox, milliseconds timeout)
      : via_(std::move(via)), mailbox_(std::move(mailbox)), timeout_(timeout) {}

  // `type` is the only argument; empty: there is none.
  void ask(std::string_view method, std::string_view type, Done done) const {
    Packed arguments{type.empty() ? "\x80" : "\x81"};
    if (!type.empty()) arguments.add("type", type);
    via_->ask({"$node", "", method, arguments.bytes}, timeout_,
              [mailbox = mailbox_, done = std::move(done)](const ReplyView& reply) mutable {
                Result<std::string> result = std::string(reply.ok() ? reply.payload : "");
                if (!reply.ok()) result = reply.status();
                mailbox->post(
                    [then = std::move(done), kept = std::move(result)]() mutable { then(kept); });
              });
  }

 private:
  std::shared_ptr<Messenger> via_;
  std::shared_ptr<Mailbox> mailbox_;
  milliseconds timeout_;
};

}  // namespace shardbus::http

// Who gets the answer of an ask that waits in a slot of this node.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/short_text.hpp"
#include "core/delivery/reply_window.hpp"
#include "shardbus/message.hpp"

namespace shardbus::runtime {

// An ask of a client's session, in its own words.
struct ClientAsk {
  std::uint64_t session = 0;
  std::string_view correlation;
  core::ReplyWindow::Class reply_class = 0;
};

// Who asked. Exactly one of: a session of the front door, a callback of this process, or another
// address (asks that a worker runs for us).
struct AskOrigin {
  std::uint64_t session = 0;  // front session number; 0: none
  std::string opaque;         // its correlation, raw; of a worker's ask: the entity's id
  NodeKey node;               // else: reply address to pass the answer on to
  std::uint64_t slot = 0;
  std::uint32_t type = 0;  // of that last kind: the shard that the worker answers for
  ShardId shard{};
  bool admin = false;                        // about the node itself: no traffic of entities
  core::ReplyWindow::Class reply_class = 0;  // of a session's ask
  ReplyCallback callback;

  // Each sets all that is read of it: an earlier ask has left this, but for its callback.
  void become(const ClientAsk& ask) {
    session = ask.session;
    opaque = ask.correlation;
    reply_class = ask.reply_class;
    become_no_relay();
  }
  void become(ReplyCallback&& done) {
    callback = std::move(done);
    session = 0;
    become_no_relay();
  }

 private:
  void become_no_relay() {
    node = kNoNode;
    slot = 0;
    type = 0;
    shard = {};
    admin = false;
  }
};

}  // namespace shardbus::runtime

// Who gets the answer of an ask that waits in a slot of this node.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.hpp"
#include "base/short_text.hpp"
#include "shardbus/message.hpp"

namespace shardbus::runtime {

// An ask of a client's session, in its own words.
struct ClientAsk {
  std::uint64_t session = 0;
  std::string_view correlation;
};

struct Call;

// Who asked: a session of the front door, or a callback of this process.
struct AskOrigin {
  std::uint64_t session = 0;  // front session number; 0: none
  std::string opaque;         // its correlation, raw
  bool admin = false;         // about the node itself: no traffic of entities
  bool background = false;    // a watch, an outbox message or a delay: a stop need not wait for it
  bool from_entity = false;   // of a callback
  std::string headers;        // of an ask from an entity; they name the handler that awaits it
  ReplyCallback callback;
  Call* call = nullptr;  // that the callback owns, if a handler of this node replies here

  // Each sets all that is read of it but `admin`: an earlier ask has left the rest.
  void become(const ClientAsk& ask) {
    session = ask.session;
    opaque.clear();  // assigning costs more, since it allows for an overlap
    opaque.append(ask.correlation);
    call = nullptr;
    background = false;
  }
  void become(ReplyCallback&& done) {
    callback = std::move(done);
    session = 0;
    call = nullptr;
    background = from_entity = false;
  }
};

}  // namespace shardbus::runtime

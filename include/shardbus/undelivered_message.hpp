// The argument of the method that LifecycleOptions::on_dead_letter names.
#pragma once

#include <optional>
#include <string>

#include "shardbus/codec.hpp"

namespace shardbus {

// A tell or reminder of this entity that has become a dead letter. It owns its bytes.
struct UndeliveredMessage {
  std::string type, id, method;        // of the receiver
  std::optional<std::string> payload;  // for `unpack`; left out above 512 KiB
  std::string error;                   // the name of the code
  std::string text;                    // for "rejected", the name of the rejection
  MSGPACK_DEFINE_MAP(type, id, method, payload, error, text)
};

}  // namespace shardbus

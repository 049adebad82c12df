// What a caller hands in, as an envelope.
#pragma once

#include "shardbus/message.hpp"
#include "wire/envelope.hpp"

namespace shardbus::wire {

// Its views are those of `out`. Every field is named, so that none is written twice: every message
// begins here.
inline Message message_of(const Outgoing& out, Kind kind, std::uint32_t flags = 0,
                          std::uint32_t time_left_ms = 0) {
  return {.kind = kind,
          .flags = flags,
          .correlation = {},
          .type = out.type,
          .id = out.id,
          .method = out.method,
          .generation = {},
          .sender_generation = {},
          .time_left_ms = time_left_ms,
          .hops = 0,
          .headers = out.headers,
          .payload = out.payload};
}

}  // namespace shardbus::wire

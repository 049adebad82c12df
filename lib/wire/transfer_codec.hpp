// Envelopes of the `transfer` feature (TRANSFER.md). Decoded views point into the frame.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "wire/codec.hpp"

namespace shardbus::wire {

// Small enough that other traffic does not wait long behind one on a slow link.
inline constexpr std::size_t kStatePartBytes = std::size_t{128} << 10;
// What windows count for a part besides its bytes, so that empty states count too.
inline constexpr std::size_t kStatePartOverhead = 128;

// The next piece of one entity's saved state.
struct StatePart {
  ShardName shard;
  Generation generation;    // of the move
  std::uint64_t index = 0;  // counts the parts of the move, from 0
  std::uint32_t shard_count = 0;
  std::string_view id;
  std::uint64_t size = 0;  // of the whole state
  std::string_view bytes;
  bool last = false;  // of the move
};

enum class StateStatus : std::uint8_t { receiving, loading, ready, failed };

struct StateAck {
  ShardName shard;
  Generation generation;
  std::uint64_t parts = 0;  // received so far
  StateStatus status = StateStatus::receiving;
  std::string_view text{};  // why it failed
};

struct PartAck {
  std::uint64_t bytes = 0;  // of all parts received in the session
};

void encode(std::string& out, const StatePart& part);
void encode(std::string& out, const StateAck& ack);
void encode(std::string& out, const PartAck& ack);

Errc decode(const Envelope& in, StatePart& out);
Errc decode(const Envelope& in, StateAck& out);
Errc decode(const Envelope& in, PartAck& out);

}  // namespace shardbus::wire

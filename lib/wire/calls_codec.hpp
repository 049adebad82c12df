// Envelopes of the `calls` feature (CALLS.md). Decoded views point into the frame.
#pragma once

#include "wire/codec.hpp"

namespace shardbus::wire {

struct Withdraw {
  Correlation correlation;
  std::string_view type;
  std::string_view id;
};

struct Abort {
  std::uint64_t turn = 0;
  bool recall = false;  // see SLOTS.md
};

// The payload of `$cancel`: asks of one node.
inline constexpr std::string_view kCancelMethod = "$cancel";
inline constexpr std::size_t kCancelledSlotsMax = 65536;
struct CancelledAsks {
  NodeKey node;
  std::vector<std::uint64_t> slots{};  // ascending after decoding
};

void encode(std::string& out, const Withdraw& withdraw);
void encode(std::string& out, const Abort& abort);
void encode(std::string& out, const CancelledAsks& asks);
void encode_rejection(std::string& out, const Reply& reply);
// The payload of an `overloaded` reply is its time to retry, as one packed integer.
std::string pack_retry_after(std::chrono::milliseconds delay);
std::optional<std::chrono::milliseconds> unpack_retry_after(std::string_view payload);
Errc decode(const Envelope& in, Withdraw& out);
Errc decode(const Envelope& in, Abort& out);
Errc decode(std::string_view payload, CancelledAsks& out);

}  // namespace shardbus::wire

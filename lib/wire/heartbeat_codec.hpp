// Kind 66, and the topics of gossip frames (NODES.md "Quiescence").
#pragma once

#include <string>
#include <string_view>

#include "base/model/heartbeat.hpp"
#include "wire/codec.hpp"

namespace shardbus::wire {

// Precedes a heartbeat that only the coordinator needs. No MessagePack value starts with it.
inline constexpr char kAnswerTopic = '\xc1';
// The bytes with which all other gossip frames can start.
inline constexpr std::string_view kEnvelopeTopics =
    "\x93\x94\x95\x96\x97\x98\x99\x9a\x9b\x9c\x9d\x9e\x9f\xdc";

void encode(std::string& out, const Heartbeat& heartbeat);
Errc decode(const Envelope& in, Heartbeat& out);

}  // namespace shardbus::wire

// Envelopes and data of the `durable` feature (DURABLE.md).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/model/changes.hpp"
#include "wire/codec.hpp"

namespace shardbus::wire {

// The decoded view points into the frame.
struct Part {
  std::uint64_t turn = 0;
  std::string_view bytes;
};

void encode(std::string& out, const Part& part);
Errc decode(const Envelope& in, Part& out);

struct Drop {
  static constexpr std::uint32_t kActivationsMax = 4096;

  std::vector<std::uint64_t> activations;
};

void encode(std::string& out, const Drop& drop);
Errc decode(const Envelope& in, Drop& out);

std::string encode_recovery(const Recovery& recovery, bool unfixed = false);
// Refuses any message that could not be sent, since it would stay in the outbox.
Errc decode_changes(std::string_view data, Changes& out);

}  // namespace shardbus::wire

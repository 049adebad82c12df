// Tells a repeat of an operation from another message under the same id.
#pragma once

#include <cstdint>

#include "base/hash.hpp"
#include "runtime/shared/context.hpp"
#include "shardbus/codec.hpp"
#include "wire/envelope.hpp"
#include "wire/value_hash.hpp"

namespace shardbus::runtime {

// Fingerprints are stored and travel between nodes, so neither kind may ever change.
inline std::uint64_t fingerprint_of(const wire::Message& message, FingerprintBy by) {
  const std::uint64_t call = fnv1a64_add(fnv1a64(message.method), static_cast<char>(message.kind));
  const std::string_view payload = message.payload.empty() ? pack_nothing() : message.payload;
  return (by == FingerprintBy::value ? wire::hash_value(payload, call) : fnv1a64(payload, call)) &
         kMaxWireInteger;
}

inline bool has_fingerprint(const wire::Message& message, std::uint64_t fingerprint) {
  return fingerprint_of(message, FingerprintBy::value) == fingerprint ||
         fingerprint_of(message, FingerprintBy::bytes) == fingerprint;
}

}  // namespace shardbus::runtime

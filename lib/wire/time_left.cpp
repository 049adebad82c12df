#include "wire/time_left.hpp"

#include "wire/codec.hpp"
#include "wire/cursor.hpp"

namespace shardbus::wire {
namespace {

// Moves past the kind.
bool has_kind(Cursor& in, Kind kind) {
  (void)in.array();
  return in.uint() == static_cast<std::uint64_t>(kind);
}

// `message` is part of `envelope`. False if it is an ask whose time is up.
bool deduct_from(std::string& envelope, std::string_view message, std::uint64_t waited_ms) {
  constexpr std::uint64_t kFieldsBefore = 7;  // from the flags to the sender's generation
  Cursor in(message);
  if (!has_kind(in, Kind::ask)) return true;
  in.skip(kFieldsBefore);
  char* const field = envelope.data() + (in.at() - envelope.data());
  const std::uint64_t before = in.uint();
  if (before == 0 || !in.ok()) return true;
  const std::uint64_t left = before > waited_ms ? before - waited_ms : kLeastTimeLeftMs;
  const auto size = static_cast<unsigned>(in.at() - field);
  // A small integer is its own head. Any other keeps its head, and with that its width.
  size == 1 ? store_big_endian(field, left, 1) : store_big_endian(field + 1, left, size - 1);
  return before > waited_ms;
}

}  // namespace

bool deduct_wait(std::string& envelope, Duration waited) {
  if (waited < std::chrono::milliseconds(1)) return true;
  const auto waited_ms = static_cast<std::uint64_t>(waited / std::chrono::milliseconds(1));
  if (Cursor in(envelope); !has_kind(in, Kind::stream_message))
    return deduct_from(envelope, envelope, waited_ms);
  if (StreamMessage item; decode(own_envelope(envelope), item) == Errc::ok)
    (void)deduct_from(envelope, item.envelope, waited_ms);
  return true;
}

}  // namespace shardbus::wire

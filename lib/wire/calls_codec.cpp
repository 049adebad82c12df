#include "wire/calls_codec.hpp"

#include <algorithm>

#include "wire/fields.hpp"
#include "wire/text.hpp"

namespace shardbus::wire {

namespace {

void write_correlated_head(Writer& to, Kind kind, const Correlation& correlation,
                           std::size_t items) {
  to.array(3 + items);
  to.uint(static_cast<std::uint64_t>(kind));
  to.uint(0);
  write_correlation(to, correlation);
}

}  // namespace

void encode(std::string& out, const Withdraw& withdraw) {
  Writer to(out);
  write_correlated_head(to, Kind::withdraw, withdraw.correlation, 2);
  to.str(withdraw.type);
  to.bin(withdraw.id);
}

Errc decode(const Envelope& in, Withdraw& out) {
  Cursor from = body_of(in, 2);
  out.correlation = in.correlation;
  out.type = from.text(kTypeBytesMax);
  out.id = from.bytes(kEntityIdBytesMax);
  if (out.type.empty() || out.correlation.opaque.empty()) from.fail();
  return from.error();
}

void encode(std::string& out, const Abort& abort) {
  Writer to(out);
  to.envelope(Kind::abort, abort.recall ? 2 : 1);
  to.uint(abort.turn);
  if (abort.recall) to.boolean(true);
}

Errc decode(const Envelope& in, Abort& out) {
  Cursor from = body_of(in, 1);
  out.turn = from.uint();
  out.recall = in.body_items > 1 && from.raw() == "\xc3";
  return from.error();
}

std::string pack_retry_after(std::chrono::milliseconds delay) {
  std::string packed;
  Writer(packed).uint(
      static_cast<std::uint64_t>(std::clamp<std::int64_t>(delay.count(), 1, kTimeLeftMsMax)));
  return packed;
}

std::optional<std::chrono::milliseconds> unpack_retry_after(std::string_view payload) {
  if (payload.empty()) return std::nullopt;
  Cursor in(payload);
  const std::chrono::milliseconds delay(in.uint(kTimeLeftMsMax));
  return in.ok() && in.remaining() == 0 ? std::optional(delay) : std::nullopt;
}

void encode(std::string& out, const CancelledAsks& asks) {
  Writer to(out);
  to.array(2);
  to.uint(asks.node.value);
  to.array(asks.slots.size());
  for (const std::uint64_t slot : asks.slots) to.uint(slot);
}

Errc decode(std::string_view payload, CancelledAsks& out) {
  Cursor in(payload);
  read_array(in, 2, [&] {
    out.node = NodeKey{in.uint()};
    read_list(in, kCancelledSlotsMax, out.slots, [&](std::uint64_t& slot) { slot = in.uint(); });
  });
  if (out.node == kNoNode) in.fail();  // that would name the tells
  std::ranges::sort(out.slots);
  return in.error();
}

void encode_rejection(std::string& out, const Reply& reply) {
  Writer to(out);
  std::string scratch;
  write_correlated_head(to, Kind::error, reply.correlation, 3);
  to.uint(static_cast<std::uint64_t>(Errc::invalid_argument));
  to.str(clean_text(reply.text, scratch));
  to.bin(reply.payload.empty() ? "\xc0" : reply.payload);
}

}  // namespace shardbus::wire

// tell, ask, reply, error: the path that every message takes, so no allocation but for `out`.
#include <algorithm>
#include <cassert>
#include <limits>

#include "wire/calls_codec.hpp"
#include "wire/codec.hpp"
#include "wire/cursor.hpp"
#include "wire/error_codec.hpp"
#include "wire/fields.hpp"
#include "wire/quick_read.hpp"
#include "wire/text.hpp"
#include "wire/writer.hpp"

namespace shardbus::wire {
namespace {

constexpr std::uint32_t kMessageItemsMin = 3;   // type, id, method
constexpr std::size_t kSmallHeadBytesMax = 16;  // envelope head, kind and flags
constexpr std::size_t kSmallContentMax = 256;   // goes along with its head

constexpr bool is_known(std::uint64_t kind) {
  const auto within = [kind](Kind first, Kind last) {
    return kind >= static_cast<std::uint64_t>(first) && kind <= static_cast<std::uint64_t>(last);
  };
  return within(Kind::tell, Kind::error) || within(Kind::restore, Kind::drop) ||
         within(Kind::hello, Kind::attached) || within(Kind::moved, Kind::path_lost) ||
         within(Kind::stream_start, Kind::state_ack) || within(Kind::begin, Kind::heartbeat);
}

std::string_view read_headers(Cursor& in) {
  if (in.remaining() == 0 || in.take_nil()) return {};
  const auto head = static_cast<unsigned char>(*in.at());
  if ((head & 0xf0) != 0x80 && head != 0xde && head != 0xdf) {
    in.fail();
    return {};
  }
  const std::string_view headers = in.raw();
  if (headers.size() <= kHeadersBytesMax) return headers;
  in.note_too_large();
  return {};
}

// Elements after `method`. What a short array leaves out has its default.
void read_message_rest(Cursor& in, std::uint32_t items, Message& out) {
  out.generation = items > 3 ? read_generation(in) : Generation{};
  out.sender_generation = items > 4 ? read_generation(in) : Generation{};
  out.time_left_ms =
      items > 5 ? static_cast<std::uint32_t>(in.limited(kTimeLeftMsMax)) : std::uint32_t{0};
  out.hops = items > 6 ? in.narrow<std::uint8_t>() : std::uint8_t{0};
  out.headers = items > 7 ? read_headers(in) : std::string_view{};
  out.payload = items > 8 && !in.take_nil() ? in.bytes(kPayloadBytesMax) : std::string_view{};
}

void read_message(Cursor& in, std::uint32_t items, std::uint32_t flags, Envelope& out) {
  if (items < kMessageItemsMin) return in.fail();
  Message& message = out.message;
  message.kind = out.kind;
  message.flags = flags;
  message.correlation = out.correlation;
  message.type = in.text(kTypeBytesMax);
  if (in.ok() && message.type.empty()) in.fail();
  message.id = in.bytes(kEntityIdBytesMax);
  message.method = in.text(kMethodBytesMax);
  read_message_rest(in, items, message);
  if (items > kMessageItems) in.skip(items - kMessageItems);
}

void read_reply(Cursor& in, std::uint32_t items, Envelope& out) {
  Reply& reply = out.reply;
  reply.correlation = out.correlation;
  reply.code = 0;
  reply.text = {};
  reply.payload = {};
  std::uint32_t taken = 0;
  if (out.kind == Kind::error) {
    if (items == 0) return in.fail();
    reply.code = read_code(in);
    if (items > 1) reply.text = in.text(kTextBytesMax);
    taken = 2;
    const auto next = static_cast<unsigned char>(in.remaining() > 0 ? *in.at() : 0);
    if (items > 2 && Errc{reply.code} == Errc::invalid_argument && next >= 0xc4 && next <= 0xc6) {
      reply.code = static_cast<std::uint16_t>(Errc::rejected);
      reply.payload = in.bytes(kDetailsBytesMax);
      taken = 3;
    } else if (items > 2 && Errc{reply.code} == Errc::overloaded) {
      if (const std::string_view delay = in.raw(); unpack_retry_after(delay)) reply.payload = delay;
      taken = 3;
    }
  } else {
    if (items > 0 && !in.take_nil()) reply.payload = in.bytes(kPayloadBytesMax);
    taken = 1;
  }
  if (items > taken) in.skip(items - taken);
}

[[gnu::noinline]] void make_room(std::string& out, std::size_t bytes) {
  out.reserve(std::max(out.size() + bytes, 2 * out.capacity()));
}

// Appends what `put` writes: at most `most` bytes, of which it returns the end. By way of the stack
// it would be read again right after it was written in small pieces, which costs more than all the
// writing.
template <class Put>
void append_written(std::string& out, std::size_t most, Put put) {
  const std::size_t before = out.size();
  if (out.capacity() - before < most) [[unlikely]]
    make_room(out, most);
  out.resize_and_overwrite(before + most, [&](char* bytes, std::size_t) {
    return static_cast<std::size_t>(put(bytes + before) - bytes);
  });
}

}  // namespace

Errc next_envelope(std::string_view& rest, Envelope& out) noexcept {
  return quick_envelope(rest, out) ? Errc::ok : any_envelope(rest, out);
}

[[gnu::noinline]] Errc any_envelope(std::string_view& rest, Envelope& out) noexcept {
  Cursor in(rest);
  const std::uint32_t count = in.array();
  const std::uint64_t kind = in.uint();
  const auto flags = in.narrow<std::uint32_t>();
  out.correlation = read_correlation(in);
  if (count < kPrefixItems) in.fail();
  if (in.stopped()) out.correlation = {};
  const std::uint32_t items = count - kPrefixItems;
  const char* body = in.at();
  const bool known = is_known(kind);
  out.kind = static_cast<Kind>(known ? kind : 0);
  if (!in.stopped()) {
    if (kind == static_cast<std::uint64_t>(Kind::tell) ||
        kind == static_cast<std::uint64_t>(Kind::ask)) {
      read_message(in, items, flags, out);
    } else if (kind == static_cast<std::uint64_t>(Kind::reply) ||
               kind == static_cast<std::uint64_t>(Kind::error)) {
      read_reply(in, items, out);
    } else {
      in.skip(items);
    }
  }
  if (in.stopped()) {
    rest = {};
    return Errc::malformed;
  }
  const auto size = static_cast<std::size_t>(in.at() - rest.data());
  out.raw = rest.substr(0, size);
  out.body = {body, static_cast<std::size_t>(in.at() - body)};
  out.body_items = items;
  rest.remove_prefix(size);
  return known || !in.ok() ? in.error() : Errc::unknown_kind;
}

Envelope own_envelope(std::string_view envelope) noexcept {
  Envelope out;
  const Errc readable = next_envelope(envelope, out);
  assert(readable == Errc::ok && envelope.empty());
  (void)readable;
  return out;
}

[[gnu::flatten]] void encode(std::string& out, const Message& message) {
  const std::size_t head_max = kSmallHeadBytesMax + correlation_bytes_max(message.correlation) +
                               message.type.size() + message.id.size() + message.method.size() +
                               2 * kGenerationBytesMax + message.headers.size() +
                               4 * kHeadBytesMax + 2 * kUintBytesMax + 1;
  const bool small = message.payload.size() <= kSmallContentMax;
  append_written(out, head_max + (small ? message.payload.size() : 0), [&](char* at) {
    at = put_array_head(at, kPrefixItems + kMessageItems);
    at = put_uint(at, static_cast<std::uint64_t>(message.kind));
    at = put_uint(at, message.flags);
    at = put_correlation(at, message.correlation);
    at = put_raw(put_str_head(at, message.type.size()), message.type);
    at = put_raw(put_bin_head(at, message.id.size()), message.id);
    at = put_raw(put_str_head(at, message.method.size()), message.method);
    at = put_generation(at, message.generation);
    at = put_generation(at, message.sender_generation);
    at = put_uint(at, message.time_left_ms);
    at = put_uint(at, message.hops);
    at = message.headers.empty() ? put_nil(at) : put_raw(at, message.headers);
    at = put_bin_head(at, message.payload.size());
    return small ? put_raw(at, message.payload) : at;
  });
  if (!small) out.append(message.payload);
}

[[gnu::flatten]] void encode(std::string& out, const Reply& reply) {
  if (reply.code != 0) return encode_error(out, reply);
  const std::string_view content = reply.payload;
  const std::size_t head_max =
      kSmallHeadBytesMax + correlation_bytes_max(reply.correlation) + kHeadBytesMax;
  const bool small = content.size() <= kSmallContentMax;
  append_written(out, head_max + (small ? content.size() : 0), [&](char* at) {
    at = put_array_head(at, kPrefixItems + 1);
    at = put_uint(at, static_cast<std::uint64_t>(Kind::reply));
    at = put_uint(at, 0);
    at = put_correlation(at, reply.correlation);
    at = put_bin_head(at, content.size());
    return small ? put_raw(at, content) : at;
  });
  if (!small) out.append(content);
}

}  // namespace shardbus::wire

// The messages and replies that our own programs write, read in one go. Nearly every envelope is
// one, so it reads with nothing but a pointer, and gives up where an envelope has another shape:
// whatever it does not take, the general reader does, which also knows what is wrong. What both
// take they read alike (tests/property/wire).
#pragma once

#include <cstdint>
#include <string_view>

#include "wire/big_endian.hpp"
#include "wire/codec.hpp"
#include "wire/limits.hpp"

namespace shardbus::wire {

inline constexpr std::uint32_t kPrefixItems = 3;   // kind, flags, correlation
inline constexpr std::uint32_t kMessageItems = 9;  // type .. payload

class QuickRead {
 public:
  explicit QuickRead(std::string_view bytes) noexcept
      : at_(bytes.data()), end_(bytes.data() + bytes.size()) {}

  [[nodiscard]] const char* at() const noexcept { return at_; }

  // Each takes one value and says true, or says false.
  bool byte(unsigned value) noexcept {
    if (at_ == end_ || head() != value) return false;
    ++at_;
    return true;
  }
  bool small(std::uint32_t& out) noexcept {
    if (at_ == end_ || head() >= 0x80) return false;
    out = head();
    ++at_;
    return true;
  }
  bool word(std::uint32_t& out) noexcept {
    if (left() <= sizeof out || head() != 0xce) return false;
    out = static_cast<std::uint32_t>(load_big_endian(at_ + 1, sizeof out));
    at_ += 1 + sizeof out;
    return true;
  }
  [[gnu::always_inline]] bool uint(std::uint64_t& out) noexcept {
    if (at_ == end_) return false;
    const unsigned first = head();
    if (first < 0x80) {
      out = first;
      ++at_;
      return true;
    }
    if (first < 0xcc || first > 0xcf) return false;
    const unsigned width = 1U << (first - 0xcc);
    if (left() <= width) return false;
    out = left() > sizeof out ? load_big_endian(at_ + 1, sizeof out) >> (64 - 8 * width)
                              : load_big_endian(at_ + 1, width);
    at_ += 1 + width;
    return out <= kMaxWireInteger;
  }
  // str of ASCII with less than 32 bytes, but some.
  [[gnu::always_inline]] bool name(std::string_view& out) noexcept {
    if (at_ == end_ || (head() & 0xe0) != 0xa0) return false;
    const std::size_t size = head() & 0x1f;
    if (size == 0 || left() <= size) return false;
    out = {at_ + 1, size};
    at_ += 1 + size;
    return is_ascii(out);
  }
  [[gnu::always_inline]] bool bin(std::string_view& out, std::size_t limit) noexcept {
    if (left() < 2 || head() != 0xc4) return long_bin(out, limit);
    const std::size_t size = static_cast<unsigned char>(at_[1]);
    return take(2, size, limit, out);
  }
  [[gnu::always_inline]] bool generation(Generation& out) noexcept {
    if (byte(0xc0)) {
      out = {};
      return true;
    }
    return byte(0x93) && uint(out.term.value) && uint(out.claimant.value) && uint(out.counter) &&
           out.term.value != 0;
  }
  [[gnu::always_inline]] bool correlation(Correlation& out) noexcept {
    out = {};
    if (left() > 9 && head() == 0xcf) {
      out.opaque = {at_, 9};
      at_ += 9;
      return true;
    }
    if (byte(0xc0)) return true;
    return byte(0x92) && uint(out.node.value) && uint(out.slot) && out.node != kNoNode;
  }

 private:
  // Eight bytes at a time; those behind the text are shifted out.
  [[nodiscard, gnu::always_inline]] bool is_ascii(std::string_view text) const noexcept {
    const char* from = text.data();
    std::size_t size = text.size();
    std::uint64_t seen = 0;
    for (; size > 8; from += 8, size -= 8) seen |= load_big_endian(from, 8);
    if (end_ - from >= 8) {
      seen |= load_big_endian(from, 8) >> (64 - 8 * size);
    } else {
      for (; size > 0; --size) seen |= static_cast<unsigned char>(from[size - 1]);
    }
    return (seen & 0x8080808080808080ULL) == 0;
  }
  [[nodiscard]] unsigned head() const noexcept { return static_cast<unsigned char>(*at_); }
  [[nodiscard]] std::size_t left() const noexcept { return static_cast<std::size_t>(end_ - at_); }
  bool long_bin(std::string_view& out, std::size_t limit) noexcept {
    if (left() < 5 || (head() != 0xc5 && head() != 0xc6)) return false;
    const unsigned width = head() == 0xc5 ? 2 : 4;
    return take(1 + width, load_big_endian(at_ + 1, width), limit, out);
  }
  [[gnu::always_inline]] bool take(std::size_t behind, std::size_t size, std::size_t limit,
                                   std::string_view& out) noexcept {
    if (size > limit || size > left() - behind) return false;
    out = {at_ + behind, size};
    at_ += behind + size;
    return true;
  }

  const char* at_;
  const char* end_;
};

[[gnu::always_inline]] inline bool quick_message(QuickRead& in, Message& out) noexcept {
  std::uint64_t time_left = 0;
  std::uint32_t hops = 0;
  if (!in.name(out.type) || !in.bin(out.id, kEntityIdBytesMax) || !in.name(out.method) ||
      !in.generation(out.generation) || !in.generation(out.sender_generation) ||
      !in.uint(time_left) || time_left > kTimeLeftMsMax || !in.small(hops) || !in.byte(0xc0)) {
    return false;
  }
  out.time_left_ms = static_cast<std::uint32_t>(time_left);
  out.hops = static_cast<std::uint8_t>(hops);
  out.headers = {};
  return in.bin(out.payload, kPayloadBytesMax);
}

// The general reader: as next_envelope in all it says.
Errc any_envelope(std::string_view& rest, Envelope& out) noexcept;

// False: `rest` is as it was, and `out` is anything.
[[gnu::always_inline]] inline bool quick_envelope(std::string_view& rest, Envelope& out) noexcept {
  constexpr std::uint32_t kReplyItems = 1;
  constexpr unsigned kArray = 0x90;
  constexpr unsigned kMessageHead = kArray + kPrefixItems + kMessageItems;
  constexpr unsigned kReplyHead = kArray + kPrefixItems + kReplyItems;
  QuickRead in(rest);
  const bool message = in.byte(kMessageHead);
  if (!message && !in.byte(kReplyHead)) return false;
  std::uint32_t kind = 0, flags = 0;
  if (!in.small(kind) || (!in.small(flags) && !in.word(flags))) return false;
  out.kind = static_cast<Kind>(kind);
  const bool fits =
      message ? out.kind == Kind::tell || out.kind == Kind::ask : out.kind == Kind::reply;
  Correlation correlation;  // not read back from where it was just written: that would take longer
  if (!fits || !in.correlation(correlation)) return false;
  out.correlation = correlation;
  const char* body = in.at();
  if (message) {
    out.message.kind = out.kind;
    out.message.flags = flags;
    out.message.correlation = correlation;
    if (!quick_message(in, out.message)) return false;
  } else {
    out.reply.correlation = correlation;
    out.reply.code = 0;
    out.reply.text = {};
    if (!in.bin(out.reply.payload, kPayloadBytesMax)) return false;
  }
  const auto size = static_cast<std::size_t>(in.at() - rest.data());
  out.raw = rest.substr(0, size);
  out.body = {body, static_cast<std::size_t>(in.at() - body)};
  out.body_items = message ? kMessageItems : kReplyItems;
  rest.remove_prefix(size);
  return true;
}

}  // namespace shardbus::wire

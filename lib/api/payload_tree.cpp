// Builds the msgpack::object of a payload.
//
// msgpack::unpack allocates two stacks for each call, which costs more than reading a small
// message. So small payloads are read here. Anything unusual or malformed is left to msgpack, and
// both give the same tree for what they accept (tests/unit/api/payload_tree_test.cpp).
#include <array>
#include <bit>
#include <cstring>

#include "shardbus/codec.hpp"
#include "wire/big_endian.hpp"

namespace shardbus::detail {
namespace {

constexpr std::size_t kElementsMax = 65536;
constexpr std::size_t kExtensionBytesMax = 1024;
constexpr std::size_t kNestingMax = 32;
// A payload within these exceeds none of the limits above.
constexpr std::size_t kSmallPayloadBytes = 4096;
constexpr unsigned kSmallNesting = 8;

class SmallTreeReader {
 public:
  SmallTreeReader(msgpack::zone& zone, std::string_view payload, bool in_place)
      : zone_(zone), rest_(payload), in_place_(in_place) {}

  // False: the value is left to msgpack.
  bool read(msgpack::object& out, unsigned depth) {  // NOLINT(misc-no-recursion): bounded
    if (rest_.empty()) return false;
    const unsigned head = static_cast<unsigned char>(rest_.front());
    rest_.remove_prefix(1);
    if (head < 0x80 || head >= 0xe0) return set_integer(out, static_cast<std::int8_t>(head));
    if (head < 0x90) return read_map(out, head & 0x0fU, depth);
    if (head < 0xa0) return read_array(out, head & 0x0fU, depth);
    if (head < 0xc0) return read_bytes(out, msgpack::type::STR, head & 0x1fU);
    if (head < 0xc4) return set_constant(out, head);
    const unsigned width = width_after(head);
    if (width == 0 || width > rest_.size()) return false;
    const std::uint64_t value = wire::load_big_endian(rest_.data(), width);
    rest_.remove_prefix(width);
    if (head <= 0xc6) return read_bytes(out, msgpack::type::BIN, value);
    if (head <= 0xd3) return set_number(out, head, value, width);
    if (head <= 0xdb) return read_bytes(out, msgpack::type::STR, value);
    return head <= 0xdd ? read_array(out, value, depth) : read_map(out, value, depth);
  }

 private:
  // Bytes of the number or size that follows a head of 0xc4 to 0xdf; 0 for extensions.
  static unsigned width_after(unsigned head) {
    static constexpr std::array<std::uint8_t, 28> kWidths{1, 2, 4, 0, 0, 0, 4, 8, 1, 2, 4, 8, 1, 2,
                                                          4, 8, 0, 0, 0, 0, 0, 1, 2, 4, 2, 4, 2, 4};
    return kWidths[head - 0xc4];
  }

  static bool set_constant(msgpack::object& out, unsigned head) {
    out.type = head == 0xc0 ? msgpack::type::NIL : msgpack::type::BOOLEAN;
    out.via.boolean = head == 0xc3;
    return head != 0xc1;
  }

  static bool set_integer(msgpack::object& out, std::int64_t value) {
    out.type = value < 0 ? msgpack::type::NEGATIVE_INTEGER : msgpack::type::POSITIVE_INTEGER;
    out.via.i64 = value;
    return true;
  }

  static bool set_number(msgpack::object& out, unsigned head, std::uint64_t bits, unsigned width) {
    if (head >= 0xd0) {
      const unsigned unused = 64 - 8 * width;
      return set_integer(out, static_cast<std::int64_t>(bits << unused) >> unused);
    }
    if (head >= 0xcc) {
      out.type = msgpack::type::POSITIVE_INTEGER;
      out.via.u64 = bits;
    } else if (head == 0xcb) {
      out.type = msgpack::type::FLOAT64;
      out.via.f64 = std::bit_cast<double>(bits);
    } else {
      out.type = msgpack::type::FLOAT32;
      out.via.f64 = std::bit_cast<float>(static_cast<std::uint32_t>(bits));
    }
    return true;
  }

  bool read_bytes(msgpack::object& out, msgpack::type::object_type type, std::uint64_t size) {
    if (size > rest_.size()) return false;
    const char* bytes = rest_.data();
    if (!in_place_)
      bytes = static_cast<char*>(std::memcpy(zone_.allocate_no_align(size), bytes, size));
    rest_.remove_prefix(size);
    out.type = type;
    if (type == msgpack::type::STR) {
      out.via.str = {static_cast<std::uint32_t>(size), bytes};
    } else {
      out.via.bin = {static_cast<std::uint32_t>(size), bytes};
    }
    return true;
  }

  template <class T>
  T* allocate(std::uint64_t count) {
    if (count == 0) return nullptr;
    return static_cast<T*>(zone_.allocate_align(count * sizeof(T), alignof(T)));
  }

  // NOLINTNEXTLINE(misc-no-recursion): bounded
  bool read_array(msgpack::object& out, std::uint64_t count, unsigned depth) {
    if (count > rest_.size() || depth == kSmallNesting) return false;
    out.type = msgpack::type::ARRAY;
    out.via.array = {static_cast<std::uint32_t>(count), allocate<msgpack::object>(count)};
    for (std::uint64_t i = 0; i < count; ++i) {
      if (!read(out.via.array.ptr[i], depth + 1)) return false;
    }
    return true;
  }

  // NOLINTNEXTLINE(misc-no-recursion): bounded
  bool read_map(msgpack::object& out, std::uint64_t count, unsigned depth) {
    if (2 * count > rest_.size() || depth == kSmallNesting) return false;
    out.type = msgpack::type::MAP;
    out.via.map = {static_cast<std::uint32_t>(count), allocate<msgpack::object_kv>(count)};
    for (std::uint64_t i = 0; i < count; ++i) {
      msgpack::object_kv& pair = out.via.map.ptr[i];
      if (!read(pair.key, depth + 1) || !read(pair.val, depth + 1)) return false;
    }
    return true;
  }

  msgpack::zone& zone_;
  std::string_view rest_;
  bool in_place_;
};

}  // namespace

msgpack::object payload_tree(msgpack::zone& zone, std::string_view payload, bool in_place) {
  const std::size_t size = payload.size();
  msgpack::object tree;
  if (size <= kSmallPayloadBytes && SmallTreeReader(zone, payload, in_place).read(tree, 0))
    return tree;
  const msgpack::unpack_limit limit =
      StoredScope::active() ? msgpack::unpack_limit(size, size, size, size, size, size)
                            : msgpack::unpack_limit(kElementsMax, kElementsMax, UINT32_MAX,
                                                    UINT32_MAX, kExtensionBytesMax, kNestingMax);
  return msgpack::unpack(zone, payload.data(), size, in_place ? decode_in_place : nullptr, nullptr,
                         limit);
}

}  // namespace shardbus::detail

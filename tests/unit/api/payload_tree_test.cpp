// payload_tree against msgpack::unpack, on seeded random payloads and on damaged ones.
#include <gtest/gtest.h>

#include <bit>
#include <vector>

#include "base/random.hpp"
#include "shardbus/codec.hpp"

namespace shardbus {
namespace {

// Unlike msgpack's own comparison, this tells the kinds of floats apart and matches NaN.
std::string tree_text(const msgpack::object& value) {  // NOLINT(misc-no-recursion)
  std::string text = std::to_string(value.type) + "(";
  if (value.type == msgpack::type::ARRAY) {
    for (const msgpack::object& element : value.via.array) text += tree_text(element);
  } else if (value.type == msgpack::type::MAP) {
    for (const auto& pair : value.via.map) text += tree_text(pair.key) + tree_text(pair.val);
  } else if (value.type == msgpack::type::FLOAT32 || value.type == msgpack::type::FLOAT64) {
    text += std::to_string(std::bit_cast<std::uint64_t>(value.via.f64));
  } else {
    text += pack(value);
  }
  return text + ")";
}

template <class Read>
std::string tree_or_error(Read read) {
  msgpack::zone zone;
  try {
    return tree_text(read(zone));
  } catch (const msgpack::unpack_error& error) {
    return std::string("error: ") + error.what();
  }
}

// Whether msgpack accepts it. The copy has the exact size, so that a sanitizer sees an overrun.
bool expect_same_tree(const std::string& bytes, bool in_place) {
  const std::vector<char> exact(bytes.begin(), bytes.end());
  const std::string expected = tree_or_error([&](msgpack::zone& zone) {
    const msgpack::unpack_limit limit(65536, 65536, UINT32_MAX, UINT32_MAX, 1024, 32);
    return msgpack::unpack(zone, exact.data(), exact.size(), nullptr, nullptr, limit);
  });
  const std::string actual = tree_or_error([&](msgpack::zone& zone) {
    return detail::payload_tree(zone, {exact.data(), exact.size()}, in_place);
  });
  EXPECT_EQ(actual, expected) << testing::PrintToString(bytes);
  return !expected.starts_with("error");
}

// Any head may come, so values also have forms that are longer than necessary.
void append_value(std::string& out, Random& random, unsigned depth) {  // NOLINT(misc-no-recursion)
  const auto head =
      static_cast<unsigned>(random.chance(0.6) ? random.between(0xc0, 0xdf) : random.below(256));
  const auto append_size = [&](unsigned width) {
    const std::uint64_t size = random.below(4);
    out.append(width - 1, '\0').push_back(static_cast<char>(size));
    return size;
  };
  std::uint64_t values = 0;
  std::uint64_t bytes = 0;
  if (depth == 0 && ((head >= 0x80 && head < 0xa0) || (head >= 0xdc && head < 0xe0))) {
    out.push_back('\x90');
    return;
  }
  out.push_back(static_cast<char>(head));
  if (head >= 0x80 && head < 0xa0) values = std::uint64_t{head & 15U} * (head < 0x90 ? 2 : 1);
  if (head >= 0xa0 && head < 0xc0) bytes = head & 31U;
  if (head >= 0xc4 && head <= 0xc6) bytes = append_size(1U << (head - 0xc4));
  if (head >= 0xc7 && head <= 0xc9) bytes = append_size(1U << (head - 0xc7)) + 1;
  if (head >= 0xca && head <= 0xd3) bytes = 1U << (head & 3U);
  if (head >= 0xd4 && head <= 0xd8) bytes = (1U << (head - 0xd4)) + 1;
  if (head >= 0xd9 && head <= 0xdb) bytes = append_size(1U << (head - 0xd9));
  if (head >= 0xdc && head <= 0xdf) values = append_size(2U << (head & 1U)) * (head < 0xde ? 1 : 2);
  for (; bytes > 0; --bytes) out.push_back(static_cast<char>(random.next()));
  for (; values > 0; --values) append_value(out, random, depth - 1);
}

TEST(PayloadTree, MatchesMsgpackOnRandomAndDamagedPayloads) {
  Random random(1);
  int accepted = 0;
  for (int round = 0; round < 20'000 && !HasFailure(); ++round) {
    std::string bytes;
    append_value(bytes, random, 3);
    accepted += expect_same_tree(bytes, round % 2 == 0) ? 1 : 0;
    expect_same_tree(bytes.substr(0, random.below(bytes.size())), false);
    bytes[random.below(bytes.size())] = static_cast<char>(random.next());
    expect_same_tree(bytes, true);
  }
  EXPECT_GT(accepted, 15'000);
}

TEST(PayloadTree, KeepsTheLimitOnNesting) {
  for (std::size_t depth = 1; depth < 40; ++depth)
    EXPECT_EQ(expect_same_tree(std::string(depth, '\x91') + '\x01', false), depth <= 32) << depth;
}

TEST(PayloadTree, CopiesTextUnlessItMayPointIntoThePayload) {
  const std::string payload = "\xa2hi";
  msgpack::zone zone;
  EXPECT_EQ(detail::payload_tree(zone, payload, true).via.str.ptr, payload.data() + 1);
  EXPECT_NE(detail::payload_tree(zone, payload, false).via.str.ptr, payload.data() + 1);
}

}  // namespace
}  // namespace shardbus

#include "wire/value_hash.hpp"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "base/hash.hpp"

namespace shardbus::wire::value_hash_test {
namespace {

using namespace std::string_literals;

std::uint64_t hash(const std::string& payload) {
  return hash_value(payload, kFnvStart);
}

TEST(ValueHash, TheOrderOfKeysDoesNotCountAtAnyDepth) {
  const std::string inner = "\x82\x01\x02\x03\x04";
  const std::string swapped = "\x82\x03\x04\x01\x02";
  EXPECT_EQ(hash("\x92\x82\xa1x" + inner + inner + "\x05\x06"),
            hash("\x92\x82" + swapped + "\x05\xa1x" + swapped + "\x06"));
}

TEST(ValueHash, WidthsDoNotCount) {
  EXPECT_EQ(hash("\x05"), hash("\xd3\0\0\0\0\0\0\0\x05"s));
  EXPECT_EQ(hash("\xff"), hash("\xd1\xff\xff"));
  EXPECT_EQ(hash("\x91\xa1x"), hash("\xdc\0\x01\xd9\x01x"s));
  EXPECT_EQ(hash("\xca\x3f\0\0\0"s), hash("\xcb\x3f\xe0\0\0\0\0\0\0"s));
}

TEST(ValueHash, DifferentValuesDiffer) {
  std::set<std::uint64_t> hashes;
  for (char a = 0; a < 100; ++a) {
    for (char b = 0; b < 100; ++b) {
      hashes.insert(hash("\x82\xa1x"s + a + "\xa1y" + b));
      hashes.insert(hash("\x92"s + a + b));
      hashes.insert(hash("\x92"s + a + "\x82\x01\x02\x03" + b));
    }
  }
  EXPECT_EQ(hashes.size(), 30'000U);
  EXPECT_NE(hash("\xa1x"), hash("\xc4\x01x"));
  EXPECT_NE(hash("\x01"), hash("\xcb\x3f\xf0\0\0\0\0\0\0"s));
}

TEST(ValueHash, SimpleAndBrokenPayloadsHaveTheHashOfTheirBytes) {
  const std::string deep = std::string(100'000, '\x91') + "\xd0\x01";
  for (const std::string& payload :
       {"\x93\xc0\xc3\x81\xa1x\xcd\x01\x01"s, "\xd6\xff\0\0\0\x01"s, "\xc7\0\x05"s, "\x82\x01\x02"s,
        "\xc1"s, "\xd0\x01\x02"s, "\xdd\xff\xff\xff\xff"s, ""s, deep}) {
    EXPECT_EQ(hash(payload), fnv1a64(payload)) << payload.size();
  }
}

// Stores hold this number.
TEST(ValueHash, NeverChanges) {
  EXPECT_EQ(hash("\x82\xa1x\x01\xa1y\x02"), 0x93238e533ca30de3ULL);
}

}  // namespace
}  // namespace shardbus::wire::value_hash_test

// Floats stay floats, however a message packs itself.
#include <gtest/gtest.h>

#include <cmath>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <shardbus/codec.hpp>

namespace shardbus {
namespace {

using namespace std::string_view_literals;

struct Reading {
  std::map<std::string, std::vector<std::optional<double>>> values;
  MSGPACK_DEFINE_MAP(values)
};
struct Chained {
  template <class Packer>
  void msgpack_pack(Packer& packer) const {
    packer.pack_array(2).pack_double(2.0) << 1.0F;
  }
};
struct WithPlainPacker {
  static void msgpack_pack(msgpack::packer<msgpack::sbuffer>& packer) { packer.pack(7); }
};

TEST(FloatsTest, WholeValuesStayFloats) {  // E2
  EXPECT_EQ(pack(2.0), "\xcb\x40\0\0\0\0\0\0\0"sv);
  EXPECT_EQ(pack(-0.0), "\xcb\x80\0\0\0\0\0\0\0"sv);
  EXPECT_TRUE(pack(Reading{{{"a", {2.0}}}}).ends_with("\xcb\x40\0\0\0\0\0\0\0"sv));
  EXPECT_EQ(pack(Chained{}), "\x92\xcb\x40\0\0\0\0\0\0\0\xca\x3f\x80\0\0"sv);
  EXPECT_TRUE(std::signbit(unpack<double>(pack(-0.0)).value()));
}

TEST(FloatsTest, PlainMsgpackDecodesThem) {
  const std::string bytes(pack(2.0));
  EXPECT_EQ(msgpack::unpack(bytes.data(), bytes.size())->as<double>(), 2.0);
  EXPECT_EQ(unpack<double>("\x02").value(), 2.0);
}

TEST(FloatsTest, AnIntegerFieldTakesOnlyWholeValues) {
  const std::vector<double> whole{2.0, -3.0};
  EXPECT_EQ(unpack<std::vector<int>>(pack(whole)).value(), (std::vector<int>{2, -3}));
  for (const double other : {2.5, 1e30, std::nan("")}) {
    EXPECT_EQ(unpack<std::int64_t>(pack(other)).error().code(), Errc::decode_failed);
  }
}

TEST(FloatsTest, AFunctionForThePlainPackerStillWorks) {
  EXPECT_EQ(pack(std::vector<WithPlainPacker>(2)), "\x92\x07\x07");
}

}  // namespace
}  // namespace shardbus

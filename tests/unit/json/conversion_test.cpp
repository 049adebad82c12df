// Each option of the shared conversions stands for output that is stored or that users rely on.
#include <gtest/gtest.h>

#include "shardbus/detail/json_packer.hpp"
#include "shardbus/detail/json_writer.hpp"

namespace shardbus::detail::json_test {
namespace {

std::string written(std::string_view packed, const JsonStyle& style = {}) {
  std::string json;
  try {
    write_json(json, *msgpack::unpack(packed.data(), packed.size()), style);
  } catch (const UnfitForJson& unfit) {
    return unfit.path + " " + unfit.problem;
  }
  return json;
}

// Packs `text` inside one object for each key.
std::string packed_in(JsonObjects objects, const std::vector<std::string>& keys, const char* text) {
  JsonPacker packer(objects, 0);
  for (const std::string& key : keys) EXPECT_TRUE(packer.open() && packer.key(key));
  packer.string(text);
  while (packer.depth() > 0) {
    if (!packer.end_object()) return "wrong " + packer.bad_key();
  }
  return packer.take();
}

TEST(JsonWriting, WhatJsonLacksBecomesAFormOrIsRefusedWithItsPath) {
  const JsonStyle strict{.gaps = JsonGaps::refused, .depth_max = 1};
  EXPECT_EQ(written("\x81\x07\xa1\xff"), R"({"$map":[[7,{"$str":"ff"}]]})");
  EXPECT_EQ(written("\x81\xa4$bin\xd4\x05\x01"), R"({"$map":[["$bin",{"$ext":[5,"01"]}]]})");
  EXPECT_EQ(written("\x81\x07\xc3", strict), R"({"7":true})");
  EXPECT_EQ(written("\x81\x07\xa1\xff", strict), ".7 has text that is not UTF-8; use bytes");
  EXPECT_EQ(written("\x81\xa1x\x91\x01", strict), ".x is nested more than 1 deep; flatten it");
  EXPECT_EQ(written("\xa1\xff", {.gaps = JsonGaps::unchecked}), "\"\xff\"");
}

TEST(JsonWriting, FollowsItsStyle) {
  const char* stamp = "\xd6\xff\x01\x01\x01\x01";
  EXPECT_EQ(written(stamp), R"({"$ext":[-1,"01010101"]})");
  EXPECT_EQ(written(stamp, {.times = JsonTimes::shortest}), R"("1970-07-14T22:36:49Z")");
  EXPECT_EQ(written(stamp, {.times = JsonTimes::one_width}), R"("1970-07-14T22:36:49.000000000Z")");
  EXPECT_EQ(written("\xca\x3d\xcc\xcc\xcd"), "0.10000000149011612");
  EXPECT_EQ(written("\xca\x3d\xcc\xcc\xcd", {.short_floats = true}), "0.1");
  EXPECT_EQ(written("\xa2\n\x7f"), "\"\\u000a\x7f\"");
  EXPECT_EQ(written("\xa2\n\x7f", {.readable_escapes = true}), R"("\n\u007f")");
  const char* twice = "\x82\xa1x\x01\xa1x\x02";
  EXPECT_EQ(written(twice, {.spaced = true}), R"({"x": 1, "x": 2})");
  EXPECT_EQ(written(twice, {.distinct_keys = true}), R"({"$map":[["x",1],["x",2]]})");
}

TEST(JsonPacking, ReadsFormsAsItIsTold) {
  EXPECT_EQ(packed_in(JsonObjects::plain, {"$bin"}, "x"), "\x81\xa4$bin\xa1x");
  EXPECT_EQ(packed_in(JsonObjects::forms, {"$bin"}, "x"), "wrong $bin");
  EXPECT_EQ(packed_in(JsonObjects::forms, {"$bin", "$str"}, "6666"), "\xc4\x01\xff");
  EXPECT_EQ(packed_in(JsonObjects::literal_forms, {"$bin", "$str"}, "6666"), "wrong $bin");
  EXPECT_EQ(packed_in(JsonObjects::literal_forms, {"x", "$bin"}, "FF"), "\x81\xa1x\xc4\x01\xff");
}

TEST(JsonPacking, FindsARepeatedKeyBehindAHeadThatGrew) {
  JsonPacker packer(JsonObjects::forms, 0);
  ASSERT_TRUE(packer.open() && packer.key("x") && packer.open());
  for (int i = 0; i < 16; ++i) packer.null();
  ASSERT_TRUE(packer.end_array() && packer.key("x") && packer.null());
  EXPECT_FALSE(packer.end_object());
  EXPECT_EQ(packer.fault(), JsonPacker::Fault::repeated_key);
  EXPECT_EQ(packer.bad_key(), "x");
}

}  // namespace
}  // namespace shardbus::detail::json_test

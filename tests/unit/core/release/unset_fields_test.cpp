#include "core/release/unset_fields.hpp"

#include <gtest/gtest.h>

#include "base/random.hpp"
#include "described.hpp"

namespace shardbus::release {
namespace {

using namespace std::string_literals;

TEST(UnsetFields, AreRemovedAtAnyDepth) {
  EXPECT_EQ(without_unset(value_of(R"({"name": null, "email": null, "at": {"a": 1, "b": 2}})"),
                          value_of(R"({"name": true, "at": {"b": true}, "absent": true})")),
            value_of(R"({"email": null, "at": {"a": 1}})"));
}

TEST(UnsetFields, NilStandsForEveryItemThatHasNoEntry) {
  const std::string unset = "\x82\xc0"s + value_of(R"({"a": true})") + "\x01\x80";
  EXPECT_EQ(without_unset(value_of(R"([{"a": 0}, {"a": 0}, {"a": 0}, 7])"), unset),
            value_of(R"([{}, {"a": 0}, {}, 7])"));
}

TEST(UnsetFields, ADamagedHeaderLeavesAValue) {
  const std::string payload = value_of(R"({"a": [{"b": 1}], "c": 2})");
  Random random(1);
  for (int round = 0; round < 2000; ++round) {
    std::string unset = value_of(R"({"a": {"b": true}, "c": true})");
    unset[random.below(unset.size())] = static_cast<char>(random.below(256));
    unset.resize(random.below(unset.size() + 1));
    EXPECT_TRUE(json_of(without_unset(payload, unset)).is_object());
  }
}

}  // namespace
}  // namespace shardbus::release

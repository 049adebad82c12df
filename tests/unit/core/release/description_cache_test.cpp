#include "core/release/description_cache.hpp"

#include <gtest/gtest.h>

namespace shardbus::release {
namespace {

TEST(DescriptionCache, OnlyEqualDeclarationsShareADescription) {
  DescriptionCache cache;
  Behaviour behaviour{.version = 1, .handlers = {{"add"}}};
  const DescriptionPtr first = cache.get("cart", behaviour).value();
  EXPECT_EQ(cache.get("cart", behaviour).value(), first);
  behaviour.methods = {{"add", MethodAccess::read_only}};
  EXPECT_NE(cache.get("cart", behaviour).value()->digest, first->digest);
  EXPECT_EQ(cache.get("cart", {}).value(), nullptr);
}

TEST(DescriptionCache, ItIsBoundedInCountAndBytes) {
  const auto is_kept_beside = [](std::size_t others, std::size_t bytes) {
    DescriptionCache cache;
    const std::weak_ptr<const Description> first = cache.get("cart", {.version = 1}).value();
    const Behaviour other{.version = 1, .description = std::string(bytes, '\0')};
    for (std::size_t i = 0; i < others; ++i) EXPECT_TRUE(cache.get(std::to_string(i), other));
    return !first.expired();
  };
  EXPECT_TRUE(is_kept_beside(DescriptionCache::kEntriesMax - 1, 0));
  EXPECT_FALSE(is_kept_beside(DescriptionCache::kEntriesMax, 0));
  EXPECT_FALSE(is_kept_beside(64, DescriptionCache::kBytesMax / 64));
}

}  // namespace
}  // namespace shardbus::release

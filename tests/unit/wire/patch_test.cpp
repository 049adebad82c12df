#include "wire/patch.hpp"

#include <gtest/gtest.h>

namespace shardbus::wire::patch_test {
namespace {

// The fixture of format 1, which every later release must merge. Never change these bytes.
// {"n": 1, "seats": {"a": 1, "b": 2, "c": 3}}
constexpr const char* kState = "\202\241n\001\245seats\203\241a\001\241b\002\241c\003";
// ["$patch", 1, 1, {"n": 2, "seats": edit([["d", 4], ["a"], ["b", 5]])}]
constexpr const char* kFirst =
    "\224\246$patch\001\001\202\241n\002\245seats\307\014P\223\222\241d\004\221\241a\222\241b\005";
// ["$patch", 1, 1, {"seats": edit([["a", 6], ["d", 7]])}]
constexpr const char* kSecond =
    "\224\246$patch\001\001\201\245seats\307\011P\222\222\241a\006\222\241d\007";
// {"seats": {"b": 5, "c": 3, "d": 7, "a": 6}}
constexpr const char* kMerged = "\201\245seats\204\241b\005\241c\003\241d\007\241a\006";

TEST(Patch, MergesTheStoredFormat) {
  store::StoredEntity entity{.revision = 3,
                             .state = {1, 1, std::make_shared<const std::string>(kState)},
                             .events = {{2, 1, kFirst}, {3, 1, kSecond}}};
  merge_stored_patches(entity);
  EXPECT_EQ(*entity.state.data, kMerged);
  EXPECT_EQ(entity.state.revision, 3U);
  EXPECT_TRUE(entity.events.empty());
}

TEST(Patch, RefusesWhatDoesNotFit) {
  const std::vector<std::string> patches{
      "\224\246$patch\002\001\201\245seats\324P\220",      // a later format
      "\224\246$patch\001\002\201\245seats\324P\220",      // a wrong count
      "\224\246$patch\001\001\201\241x\324P\220",          // no such place
      "\224\246$patch\001\001\201\241n\324P\220",          // not a map
      "\224\246$patch\001\001\201\245seats\325P\221\220",  // an empty change
  };
  for (const std::string& patch : patches) {
    EXPECT_FALSE(patch_fits(patch, kState, false));
    EXPECT_FALSE(merge_patches(kState, {&patch, 1}));
  }
}

TEST(Patch, KeepsEntriesThatNestDeeperThanAnEnvelopeMay) {
  const std::string entries = "\xa1x" + std::string(100, '\x91') + "\x01\xa1y";
  const std::string patch = "\x94\xa6$patch\x01\x01\xc7\x05P\x91\x92\xa1y\x02";
  EXPECT_EQ(merge_patches("\x82" + entries + "\x01", {&patch, 1}), "\x82" + entries + "\x02");
  EXPECT_FALSE(patch_fits(patch, "\x82" + entries, false));
}

TEST(Patch, DoesNotFitAnEmptyState) {
  EXPECT_FALSE(patch_fits(std::string("\x94\xa6$patch\x01") + '\0' + "\x80", "", false));
}

// The node acknowledges a patch that fits, and merges it only later.
TEST(Patch, WhateverFitsCanBeMerged) {
  const std::vector<std::string> intact{kState, kFirst, kSecond};
  int fitting = 0;
  for (std::size_t part = 0; part < intact.size(); ++part) {
    for (std::size_t damage = 0; damage < intact[part].size() * 256; ++damage) {
      std::vector<std::string> all = intact;
      all[part][damage / 256] = static_cast<char>(damage % 256);
      const bool merges = merge_patches(all[0], std::span(all).subspan(1)).has_value();
      if (!patch_fits(all[1], all[0], false) || !patch_fits(all[2], all[1], true)) continue;
      ++fitting;
      ASSERT_TRUE(merges) << part << " " << damage;
    }
  }
  EXPECT_GT(fitting, 1000);
}

}  // namespace
}  // namespace shardbus::wire::patch_test

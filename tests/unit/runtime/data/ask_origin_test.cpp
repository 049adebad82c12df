// A slot of an ask is filled where it stands, so it must not keep anything of the ask before.
#include "runtime/asks/ask_origin.hpp"

#include <gtest/gtest.h>

#include "runtime/calls/call.hpp"

namespace shardbus::runtime {
namespace {

TEST(AskOriginTest, AClientsAskInheritsNeitherCallNorWatch) {
  Call earlier;
  AskOrigin origin;
  origin.call = &earlier;
  origin.background = true;
  origin.become(ClientAsk{1, "a"});
  EXPECT_EQ(origin.call, nullptr);
  EXPECT_FALSE(origin.background);
}

}  // namespace
}  // namespace shardbus::runtime

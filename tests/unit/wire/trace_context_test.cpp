#include "wire/trace_context.hpp"

#include <gtest/gtest.h>

#include "wire/headers.hpp"

namespace shardbus::wire {
namespace {

const std::string kTrace = "0af7651916cd43dd8448eb211c80319c";
const std::string kParent = "00-" + kTrace + "-b7ad6b7169203331-01";
const std::string kOther = "00-" + kTrace + "-00f067aa0ba902b7-01";

TEST(TraceContext, ReadsAndWritesATraceparent) {
  EXPECT_EQ(parse_traceparent(kParent).value().text(), kParent);
  EXPECT_TRUE(parse_traceparent(kParent).value().sampled());
  EXPECT_FALSE(parse_traceparent(kParent.substr(0, 53) + "02").value().sampled());
  EXPECT_EQ(parse_traceparent("cc" + kParent.substr(2) + "-more").value().text(), kParent);
}

TEST(TraceContext, IgnoresWhatTheStandardCallsInvalid) {
  for (const std::string& text :
       {std::string(), kParent.substr(0, 54), kParent + "-more", "cc" + kParent.substr(2) + "x",
        "ff" + kParent.substr(2), "00-" + std::string(32, '0') + kParent.substr(35),
        "00-" + kTrace + "-0000000000000000-01", "00-" + kTrace + "-B7AD6B7169203331-01"}) {
    EXPECT_FALSE(parse_traceparent(text)) << text;
  }
}

TEST(TraceContext, AddsKeepsAndReplacesTheHeader) {
  const std::string traced = with_trace(with_operation("", "op-1"), kParent, "a=1");
  EXPECT_EQ(with_trace(traced, kOther, "b=2"), traced);
  const std::string replaced = with_new_parent(traced, kOther);
  ASSERT_TRUE(is_header_map(replaced));
  const Headers headers = parse_headers(replaced);
  EXPECT_EQ(headers.traceparent, kOther);
  EXPECT_EQ(headers.tracestate, "a=1");
  EXPECT_EQ(headers.operation, "op-1");
  const std::string alone = with_new_parent("", kOther);
  EXPECT_EQ(parse_headers(alone).traceparent, kOther);
}

TEST(TraceContext, NeverMakesHeadersInvalidOrTooLarge) {
  const std::string full = with_text_header("", "mine", std::string(3000, 'x'));
  EXPECT_EQ(with_trace(full, kParent, ""), full);
  EXPECT_EQ(with_trace("\x01", kParent, ""), "\x01");
  for (const std::string& state : {std::string(513, 'a'), std::string("a=\xff")})
    EXPECT_EQ(with_trace("", kParent, state), with_trace("", kParent, ""));
}

}  // namespace
}  // namespace shardbus::wire

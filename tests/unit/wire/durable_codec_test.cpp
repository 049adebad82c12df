#include <gtest/gtest.h>

#include "wire/durable_codec.hpp"
#include "wire/writer.hpp"

namespace shardbus::wire {

namespace {

std::string changes_with_tell(std::string_view type, std::string_view method,
                              std::string_view headers = "\xc0") {
  std::string out;
  Writer to(out);
  to.array(7);
  to.uint(2);
  to.bin("state");
  to.array(1);
  to.bin("event");
  to.boolean(false);
  to.array(1);
  to.array(5);
  to.str(type);
  to.bin("id");
  to.str(method);
  to.raw(headers);
  to.bin("payload");
  to.array(0);
  to.array(0);
  return out;
}

bool is_refused(std::string_view data) {
  Changes changes;
  return decode_changes(data, changes) != Errc::ok;
}

TEST(DurableCodec, ReadsChangesAndRefusesEveryPrefix) {
  const std::string data = changes_with_tell("cart", "add");
  Changes changes;
  ASSERT_EQ(decode_changes(data, changes), Errc::ok);
  EXPECT_EQ(changes.version, 2U);
  EXPECT_EQ(*changes.state.value(), "state");
  EXPECT_EQ(changes.events, std::vector<std::string>{"event"});
  EXPECT_EQ(changes.tells.at(0).payload, "payload");
  for (std::size_t size = 0; size < data.size(); ++size)
    EXPECT_TRUE(is_refused(data.substr(0, size))) << size;
}

TEST(DurableCodec, RefusesATellThatCouldNeverBeSent) {
  EXPECT_TRUE(is_refused(changes_with_tell("", "add")));
  EXPECT_TRUE(is_refused(changes_with_tell("$node", "status")));
  EXPECT_TRUE(is_refused(changes_with_tell("cart", "")));
  EXPECT_TRUE(is_refused(changes_with_tell("cart", "\xff")));
  EXPECT_TRUE(is_refused(changes_with_tell("cart", "add", "\x01")));
}

}  // namespace

}  // namespace shardbus::wire

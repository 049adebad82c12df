#include <gtest/gtest.h>

#include "wire/codec.hpp"
#include "wire/headers.hpp"
#include "wire/workforce_codec.hpp"

namespace shardbus::wire {

namespace {

TEST(Workers, AreDescribedInHello) {
  Hello hello;
  hello.role = Role::worker;
  hello.lifecycle = hello.workers = true;
  hello.process = {"web:1", "go", "0.3.0", 3, 60'000};
  hello.types = {
      {"cart", 8, {}, false, {2, {{}, Profile::of(2, {{"add"}})}, {{ShardId{7}, {2, 9}}}}}};
  Behaviour& cart = hello.behaviours["cart"];
  cart.version = 2;
  cart.handlers = {{"add"}};
  cart.lifecycle.redelivery = {{}, {.max_attempts = 9, .method = "add"}};
  cart.lifecycle.on_dead_letter = "lost";
  std::string bytes;
  encode(bytes, hello);
  Hello read;
  ASSERT_EQ(decode(own_envelope(bytes), read), Errc::ok);
  EXPECT_EQ(read, hello);
}

// Stores hold these bytes, so they have to stay readable.
TEST(Tries, KeepTheirStoredForm) {
  const std::string_view stored = "\x82\xa2op\xc4\x01x\xa6$tries\x93\x02\x01\xcd\x03\xe8";
  EXPECT_EQ(parse_headers(stored).tries, (Tries{2, {1}, 1000}));
  EXPECT_EQ(with_tries(with_tries(with_operation({}, "x"), {1}), {2, {1}, 1000}), stored);
  EXPECT_FALSE(parse_headers("\x81\xa6$tries\x93\x02\xc0\x01").tries);
}

TEST(Tries, KeepTheirLostSessions) {
  const std::string stored = std::string("\x81\xa6$tries\x94\x01\x02\x03\x93\x09\x07") + '\0';
  const Tries tries{1, {2, {WorkerTag{9}, WorkerTag{7}}}, 3};
  EXPECT_EQ(parse_headers(stored).tries, tries);
  EXPECT_EQ(with_tries(with_tries({}, {}), tries), stored);
}

}  // namespace

}  // namespace shardbus::wire

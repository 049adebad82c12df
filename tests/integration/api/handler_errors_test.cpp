// An error that comes after a handler has started says that the effect may exist.
#include <gtest/gtest.h>

#include <shardbus/shardbus.hpp>
#include <string>

namespace shardbus {
namespace {

struct Oversized {};
struct FailWith {
  std::uint16_t code = 0;
  MSGPACK_DEFINE_MAP(code)
};
struct Failing {
  std::string handle(const Oversized& /*message*/) { return std::string(2U << 20, 'x'); }
  void handle(const FailWith& message, const ReplyPort<int>& port) {
    (void)port.fail(Errc{message.code}, "the detail");
  }
};

// The parameter is the number of handler threads.
class HandlerErrors : public testing::TestWithParam<std::uint32_t> {
 protected:
  HandlerErrors() {
    node_.host<Failing>("failing", on<Oversized>("oversized"), on<FailWith>("fail")).check();
  }
  template <class M>
  Status error_of(std::string_view method, const M& message) {
    return node_.entity("failing", "x").ask<void>(method, message, milliseconds(30'000)).error();
  }
  Status fail_with(Errc code) {
    return error_of("fail", FailWith{static_cast<std::uint16_t>(code)});
  }

  Node node_ = Node::start({.listen = "tcp://127.0.0.1:0", .workers = GetParam()}).value();
};

TEST_P(HandlerErrors, AnOversizedReplyMayHaveHappened) {
  const Status error = error_of("oversized", Oversized{});
  EXPECT_EQ(error.code(), Errc::handler_failed);
  EXPECT_NE(error.text().find("2097157 bytes"), std::string::npos) << error.text();
}

TEST_P(HandlerErrors, TheErrorOfANestedCallMayHaveHappened) {
  for (const Errc code : {Errc::overloaded, Errc::no_such_type, Errc::no_such_method,
                          Errc::too_large, Errc::expired, Errc::would_deadlock}) {
    const Status error = fail_with(code);
    EXPECT_EQ(error.code(), Errc::handler_failed);
    EXPECT_EQ(error.text(), std::string(error_info(code).name) + ": the detail");
  }
}

TEST_P(HandlerErrors, RejectionsAndApplicationCodesArriveUnchanged) {
  for (const Errc code : {Errc::invalid_argument, Errc::not_authorised, Errc::timeout, Errc{900}}) {
    EXPECT_EQ(fail_with(code).code(), code);
  }
  EXPECT_EQ(error_of("unknown", Oversized{}).code(), Errc::no_such_method);
}

INSTANTIATE_TEST_SUITE_P(Threads, HandlerErrors, testing::Values(0, 2));

}  // namespace
}  // namespace shardbus

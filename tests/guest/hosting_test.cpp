// What a C++ service expects of hosting and of errors.
#include <gmock/gmock.h>

#include <atomic>
#include <shardbus/testing.hpp>

namespace guest_hosting_test {
namespace {

using shardbus::construct_with;
using shardbus::Context;
using shardbus::Errc;
using shardbus::on;
using shardbus::Result;
using testing::HasSubstr;
using testing::PrintToString;

// It can be neither moved nor made without arguments.
struct Meter {
  Meter(int by, std::atomic<int>& made) : factor(by) { ++made; }
  Meter(const Context& context, const std::unique_ptr<int>& by)
      : factor(*by * static_cast<int>(context.id().size())) {}
  int handle(const int& amount) { return state += factor * amount; }

  std::atomic<int> factor;
  int state = 0;
};

struct Hosting : testing::Test {
  Result<int> add(int amount, const char* id = "abc") const {
    return cluster.entity("meter", id).ask<int>("add", amount);
  }

  std::atomic<int> made = 0;
  shardbus::TestCluster cluster;
};

TEST_F(Hosting, EachRecoveryGetsTheConstructorArguments) {
  cluster.node()
      .host<Meter>("meter", {.persistence = shardbus::Persistence::state, .strict_state = true},
                   construct_with(10, std::ref(made)), on<int>("add"))
      .check();
  EXPECT_EQ(add(1).value(), 10);
  cluster.crash();
  EXPECT_EQ(add(2).value(), 30);
  EXPECT_GE(made, 2);
}

TEST_F(Hosting, TheContextComesBeforeArgumentsThatCannotBeCopied) {
  cluster.host<Meter>("meter", construct_with(std::make_unique<int>(5)), on<int>("add"));
  EXPECT_EQ(add(1).value(), 15);
}

TEST_F(Hosting, AFactoryThatThrowsFailsOnlyItsMessage) {
  const auto factory = [this](const Context& context) {
    if (context.id() == "bad") throw std::runtime_error("no such meter");
    return Meter(2, made);
  };
  cluster.node().ensure_hosted<Meter>("meter", factory, on<int>("add")).check();
  EXPECT_THAT(PrintToString(add(1, "bad")), HasSubstr("handler_failed: no such meter"));
  EXPECT_EQ(add(1).value(), 2);
}

TEST_F(Hosting, AnAskWithoutAMessageGivesTheHandlerADefaultValue) {
  cluster.host<Meter>(
      "meter", [this] { return Meter(1, made); }, on<int>("add"));
  EXPECT_EQ(add(4).value(), 4);
  EXPECT_EQ(cluster.entity("meter", "abc").ask<int>("add").value(), 4);
  EXPECT_EQ(cluster.entity("meter", "abc").ask<int>("add", "four").error().code(),
            Errc::decode_failed);
}

TEST_F(Hosting, AMethodThatIsBoundTwiceIsReported) {
  const auto type = shardbus::entity_type<Meter>("meter", {}, construct_with(1, std::ref(made)),
                                                 on<int>("add"), on<int>("add"));
  EXPECT_THAT(type.warnings, testing::Contains(HasSubstr("add is bound twice")));
}

TEST(Printing, GoogleTestShowsErrorsAndValues) {
  const shardbus::Status late(Errc::timeout, "after 5 s");
  EXPECT_EQ(PrintToString(Errc::ok), "ok");
  EXPECT_EQ(PrintToString(late.code()), "timeout");
  EXPECT_EQ(PrintToString(late), "timeout: after 5 s");
  EXPECT_EQ(PrintToString(Result<void>(late)), "timeout: after 5 s");
  EXPECT_EQ(PrintToString(Result<int>(3)), "3");
  EXPECT_EQ(PrintToString(Result<std::vector<int>>(std::vector{3})), "ok");
}

template <class T>
std::ostream& operator<<(std::ostream& out, const Result<T>& /*result*/) {
  return out << "own";
}

TEST(Printing, AProgramKeepsItsOwnOperator) {
  std::ostringstream out;
  out << Result<int>(3);
  EXPECT_EQ(out.str(), "own");
}

}  // namespace
}  // namespace guest_hosting_test

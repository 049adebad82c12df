// Tests of the entities, with the test kit's clock and crashes.
#include <gtest/gtest.h>

#include <shardbus/testing.hpp>

#include "entities.hpp"

namespace telemetry {
namespace {

struct Telemetry : shardbus::ClusterFixture<testing::Test> {
  Telemetry() {
    for (const shardbus::EntityType& type : types({.step_wh = 100})) cluster.host(type);
  }

  shardbus::Errc report(const char* device, std::uint64_t counter_wh) {
    return cluster.entity<Device>(device).ask(Reading{"mill", counter_wh}).error().code();
  }
  std::uint64_t total() {
    cluster.settle();
    return cluster.entity<Site>("mill").ask(Total{}).value();
  }
};

TEST_F(Telemetry, ASiteCountsEachReadingOnceThroughCrashes) {
  for (const std::uint64_t counter : {500U, 520U, 520U, 550U}) {
    for (const char* device : {"a", "b"}) EXPECT_EQ(report(device, counter), shardbus::Errc::ok);
    cluster.crash();
  }
  EXPECT_EQ(total(), 100);
}

TEST_F(Telemetry, AnImplausibleReadingChangesNothing) {
  report("a", 500);
  EXPECT_EQ(report("a", 499), shardbus::Errc::rejected);
  EXPECT_EQ(report("a", 601), shardbus::Errc::rejected);
  report("a", 510);
  EXPECT_EQ(total(), 10);
}

TEST_F(Telemetry, ADeployKeepsTheCounters) {
  report("a", 500);
  cluster.deploy(types({.step_wh = 200})).check();
  EXPECT_EQ(report("a", 700), shardbus::Errc::ok);
  EXPECT_EQ(total(), 200);
}

TEST_F(Telemetry, AQueryFindsTheSilentDevices) {
  for (const char* device : {"a", "b"}) {
    report(device, 0);
    cluster.advance(std::chrono::minutes(10));
  }
  const auto silent = cluster.node().query("device", {{{"online", "=", false}}}).next_page();
  ASSERT_EQ(silent.value().rows.size(), 1);
  EXPECT_EQ(silent->rows[0].id, "a");
}

}  // namespace
}  // namespace telemetry

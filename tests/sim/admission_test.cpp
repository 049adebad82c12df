// A cluster in which nearly all members die while a node is being admitted.
#include <gtest/gtest.h>

#include "base/model/features.hpp"
#include "sim/world.hpp"

namespace shardbus::sim::admission_test {
namespace {

using namespace std::chrono_literals;

// One member is cut off while another restarts. Soon after the admission of the new incarnation,
// all the others crash. The member that was cut off still waits for the former incarnation.
class MissedAdmission : public testing::TestWithParam<int> {
 protected:
  WorldConfig make_config() {
    WorldConfig config;
    config.seed = random_.next();
    config.machines = static_cast<int>(random_.between(4, 6));
    config.types = {{"cart", 6}};
    config.overlap_allowed = true;
    config.data.traits.features = features_of({}, {});
    return config;
  }

  [[nodiscard]] bool is_admitted(int machine) {
    Node& node = world_.node(machine);
    return find_member(node.control().members(), node.info.key) != nullptr;
  }

  void cut_off(int machine) {
    for (int other = 0; other < world_.machines(); ++other) {
      if (other == machine) continue;
      world_.block(machine, other);
      world_.block(other, machine);
    }
  }

  // An operator founds a new cluster only if no node is in the old one.
  void await_recovery() {
    for (int step = 0; step < 300 && !world_.unsettled().empty(); ++step) {
      ASSERT_TRUE(world_.run_for(100ms)) << *world_.broken();
      world_.confirm();
      if (world_.anybody_in_cluster()) continue;
      world_.crash(0);
      world_.start(0, true);
    }
    EXPECT_EQ(world_.unsettled(), "") << world_.state_text();
  }

  Random random_{static_cast<std::uint64_t>(GetParam())};
  World world_{make_config()};
};

TEST_P(MissedAdmission, TheSurvivorsGoOn) {
  const int machines = world_.machines();
  for (int i = 0; i < machines; ++i) world_.start(i, i == 0);
  ASSERT_TRUE(world_.run_for(2s));
  ASSERT_EQ(world_.unsettled(), "");
  const auto followers = static_cast<std::uint64_t>(machines - 1);
  const std::uint64_t first = random_.below(followers);
  const int unaware = 1 + static_cast<int>(first);
  const int restarted =
      1 + static_cast<int>((first + 1 + random_.below(followers - 1)) % followers);

  cut_off(unaware);
  world_.crash(restarted);
  world_.start(restarted, false);
  for (int i = 0; i < 100'000 && !is_admitted(restarted); ++i) ASSERT_TRUE(world_.run_for(20us));
  ASSERT_TRUE(is_admitted(restarted));
  ASSERT_TRUE(world_.run_for(std::chrono::microseconds(random_.below(1U << random_.below(18)))));
  for (int i = 0; i < machines; ++i) {
    if (i != unaware && i != restarted) world_.crash(i);
  }
  world_.heal();
  ASSERT_TRUE(world_.run_for(std::chrono::milliseconds(random_.below(2000)))) << *world_.broken();
  for (int i = 0; i < machines; ++i) world_.start(i, false);
  await_recovery();
}

INSTANTIATE_TEST_SUITE_P(Seeds, MissedAdmission, testing::Range(0, 100));

}  // namespace
}  // namespace shardbus::sim::admission_test

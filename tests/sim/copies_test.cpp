// One machine is pointed at a copy of the cluster's database.
#include <gtest/gtest.h>
#include <random>

#include "base/model/features.hpp"
#include "sim/bank.hpp"

namespace shardbus::sim::copies_test {
namespace {

constexpr int kMisdirected = 2;
enum class Proof : std::uint8_t { whole, one_way, none };

// Whether the copy has granted a lease by the end.
bool uses_the_copy(std::uint64_t seed, Proof proof) {
  WorldConfig config;
  config.seed = seed;
  config.machines = 3;
  config.durable = true;
  config.types = {{"cart", 12, {.persistence = Persistence::state, .store = Database::kIdentity}}};
  config.data.traits.features = features_of({}, {});
  if (proof == Proof::none) std::erase(config.data.traits.features, kServersFeature);
  config.workload.entities = 16;
  config.workload.pace = milliseconds(100);
  std::optional<Bank> bank;
  World world(config);
  bank.emplace(world);
  store::MemoryDatabase& copy =
      world.database().misdirect(kMisdirected, seed % 2 == 0, proof == Proof::one_way);
  world.start(0, true);
  for (const int machine : {1, kMisdirected})
    world.after(milliseconds(world.random().below(600)),
                [&world, machine] { world.start(machine, false); });
  bool held = world.run_for(milliseconds(6000));
  for (const int machine : {0, 1}) {
    if (held) world.crash(machine);
    held = held && world.run_for(milliseconds(2000));
  }
  EXPECT_TRUE(held || proof != Proof::whole)
      << "seed " << seed << ": " << world.broken().value_or("");
  EXPECT_FALSE(world.database().data().types()["cart"].leases.empty());
  return !copy.types()["cart"].leases.empty();
}

TEST(Copies, ANodeOnACopyGetsNoShardsEvenWhenItIsLeftAlone) {
  for (std::uint64_t seed = 0; seed <= 10; ++seed)
    EXPECT_FALSE(uses_the_copy(seed, Proof::whole)) << "seed " << seed;
}

TEST(Copies, NewSeedsHold) {
  const std::uint64_t first = std::random_device()();
  for (std::uint64_t seed = first; seed < first + 500; ++seed)
    EXPECT_FALSE(uses_the_copy(seed, Proof::whole)) << "seed " << seed;
}

TEST(Copies, ItGetsThemWithoutTheProof) {
  EXPECT_TRUE(uses_the_copy(1, Proof::none));
}

TEST(Copies, ItGetsThemWithAProofInOneDirection) {
  EXPECT_TRUE(uses_the_copy(1, Proof::one_way));
}

}  // namespace
}  // namespace shardbus::sim::copies_test

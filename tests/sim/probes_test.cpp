// The coverage probes that no transcript or unit test asserts. List only those that seeds reach
// often, so that a change which alters every seed keeps this test short.
#include <gtest/gtest.h>

#include "sim/scenario.hpp"

namespace shardbus::sim {
namespace {

TEST(Probes, TheDefaultSeedsReachTheCommonOnes) {
  std::vector missing{Mark::set_asked_for,  Mark::lone_claim_kept,   Mark::steps_down,
                      Mark::silent_removed, Mark::incarnation_ended, Mark::death_of_stranger,
                      Mark::join_passed_on, Mark::table_mended,      Mark::session_gap,
                      Mark::session_old,    Mark::session_replaced,  Mark::unsent_put_back};
  ScenarioOptions options;
  for (options.seed = 1; options.seed <= 100 && !missing.empty(); ++options.seed) {
    const ScenarioResult result = run_scenario(options);
    ASSERT_FALSE(result.broken) << "seed " << options.seed << ": " << result.broken.value_or("");
    std::erase_if(missing, [&](Mark mark) { return result.marks.has(mark); });
  }
  for (const Mark mark : missing) {
    ADD_FAILURE() << "no seed reached " << kMarkNames.at(static_cast<std::size_t>(mark))
                  << "; strengthen the faults, or assert it in a transcript or unit test";
  }
}

}  // namespace
}  // namespace shardbus::sim

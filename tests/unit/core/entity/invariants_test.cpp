// The cores of the entity runtime stop the process on an impossible event, in every build type.
#include <gtest/gtest.h>

#include "core/entity/entity_state.hpp"
#include "core/output/output_queue.hpp"

namespace shardbus::core {

TEST(InvariantsDeathTest, AnEntityNeitherStartsTwiceNorStopsDuringATurn) {
  Life life;
  EntityState state;
  EntityState::begin(life, Phase::active);
  EXPECT_DEATH(EntityState::begin(life, Phase::active), "one activation at a time");
  state.on_turn_opened(MethodAccess::read_only);
  EXPECT_DEATH(state.on_stopping(life), "without turns");
}

TEST(InvariantsDeathTest, OutputCannotWaitForACommitThatHasEnded) {
  OutputQueue<int> queue;
  const Barrier commit = queue.open();
  EXPECT_TRUE(queue.end(commit).empty());
  EXPECT_DEATH(queue.hold(commit, 1), "only while it is open");
}

}  // namespace shardbus::core

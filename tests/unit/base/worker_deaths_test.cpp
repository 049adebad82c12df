#include "base/model/worker_deaths.hpp"

#include <gtest/gtest.h>

namespace shardbus::worker_deaths_test {
namespace {

TEST(WorkerDeaths, CountProcessesThatStayAway) {
  WorkerReturns returns;
  WorkerDeaths deaths;
  for (std::uint32_t process = 1; process <= 6; ++process) {
    returns.on_attached(WorkerTag::of(process, "", 1));
    deaths.add(WorkerTag::of(process, "", 1), returns);
    EXPECT_EQ(deaths.count, process);
  }
}

TEST(WorkerDeaths, CountAProcessOnceEvenIfItsReturnWasNotHeard) {
  WorkerDeaths deaths;
  for (std::uint64_t session = 1; session < 20; session += 2)
    deaths.add(WorkerTag::of(7, "", session), {});
  EXPECT_EQ(deaths.count, 1U);
}

TEST(WorkerDeaths, AreTakenBackByALateReturn) {
  WorkerReturns returns;
  WorkerDeaths deaths;
  for (const std::uint64_t process : {1U, 2U, 3U})
    deaths.add(WorkerTag::of(process, "", 1), returns);
  returns.on_attached(WorkerTag::of(1, "", 3));
  deaths.add(WorkerTag::of(4, "", 1), returns);
  EXPECT_EQ(deaths.count, 3U);
  deaths.add(WorkerTag::of(5, "", 1), returns);
  EXPECT_EQ(deaths.count, 4U);
}

TEST(WorkerDeaths, LeaveOutAProcessThatIsAlreadyBack) {
  WorkerReturns returns;
  returns.on_attached(WorkerTag::of(7, "web:1", 3));
  WorkerDeaths deaths;
  deaths.add(WorkerTag::of(7, "web:1", 1), returns);
  EXPECT_EQ(deaths.count, 0U);
  deaths.add(WorkerTag::of(7, "web:2", 1), returns);
  EXPECT_EQ(deaths.count, 1U);
}

TEST(WorkerDeaths, StandWithoutATag) {
  WorkerDeaths deaths;
  deaths.add({}, {});
  deaths.add(WorkerTag::of(0, "", 1), {});
  EXPECT_EQ(deaths, WorkerDeaths{2});
}

TEST(WorkerReturns, ForgetOnlyOldProcesses) {
  WorkerReturns returns;
  std::uint64_t process = 1;
  for (; process <= WorkerReturns::kKept + 1; ++process)
    returns.on_attached(WorkerTag::of(process, "", 3));
  EXPECT_TRUE(returns.has_survived(WorkerTag::of(2, "", 1)));
  for (; process <= 3 * WorkerReturns::kKept; ++process)
    returns.on_attached(WorkerTag::of(process, "", 3));
  EXPECT_FALSE(returns.has_survived(WorkerTag::of(2, "", 1)));
}

}  // namespace
}  // namespace shardbus::worker_deaths_test

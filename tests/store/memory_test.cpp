// The injected faults on which the simulator relies.
#include <gmock/gmock.h>

#include "store/caller.hpp"
#include "store/checksum.hpp"
#include "store/memory_store.hpp"

namespace shardbus::store::test {
namespace {

class Memory : public testing::Test {
 public:
  Pending<Outcomes> write_with(Fate fate) {
    faulty.store = std::make_shared<MemoryStore>(
        database, MemoryFaults{[=](CallKind) { return fate; },
                               [this](auto delay, auto step) {
                                 steps.emplace(now + delay, std::move(step));
                               }});
    return faulty.start_write(direct.own(0), put("x", revision() + 1, "v"));
  }
  void step() {
    const auto next = steps.extract(steps.begin());
    now = next.key();
    next.mapped()();
  }
  [[nodiscard]] std::uint64_t revision() const { return direct.load("x").revision; }

  std::chrono::microseconds now{0};
  std::multimap<std::chrono::microseconds, std::function<void()>> steps;
  std::shared_ptr<MemoryDatabase> database =
      std::make_shared<MemoryDatabase>([this] { return now / 1ms; });
  Caller direct{std::make_shared<MemoryStore>(database)};
  Caller faulty;
};

TEST_F(Memory, MV42_EachFailureHasItsErrorAndEffect) {
  for (const auto& [failure, code, after] :
       {std::tuple{Failure::refused, Errc::store_unavailable, 0},
        {Failure::lost_request, Errc::unknown_outcome, 0},
        {Failure::lost_response, Errc::unknown_outcome, 1},
        {Failure::none, Errc::ok, 2}}) {
    auto commit = write_with({3ms, 4ms, failure});
    step();
    EXPECT_EQ(revision(), after);
    EXPECT_FALSE(commit.ready());
    step();
    EXPECT_EQ(commit.status().code(), code);
  }
  EXPECT_EQ(now, 28ms);
}

TEST_F(Memory, ARequestCanOutliveItsErrorOrItsSender) {
  auto late = write_with({9ms, 1ms, Failure::late_request});
  step();
  EXPECT_EQ(late.status().code(), Errc::unknown_outcome);
  EXPECT_EQ(revision(), 0);
  step();
  auto orphan = write_with({});
  faulty.store = nullptr;
  EXPECT_EQ(orphan.status().code(), Errc::unknown_outcome);
  while (!steps.empty()) step();
  EXPECT_EQ(revision(), 2);
}

TEST(Checksum, IsTheStandardCrc32) {
  EXPECT_EQ(crc32_of("6789", crc32_of({}, crc32_of("12345"))), 0xCBF43926);
}

}  // namespace
}  // namespace shardbus::store::test

// Seeded simulations of a blue/green switch, with the real History of each node.
// --gtest_random_seed sets the first seed.
#include <gtest/gtest.h>

#include <algorithm>
#include <deque>

#include "base/random.hpp"
#include "store/history.hpp"

namespace shardbus::store::switchover_test {
namespace {

constexpr std::size_t kNodes = 3;
constexpr std::uint64_t kWritersPerNode = 3;  // the renewals, and two lanes of commits

struct Write {
  std::uint64_t writer = 0, number = 0;
};

struct Member {
  explicit Member(std::uint64_t renewer) : history(renewer) {}

  History history;
  bool reaches_blue = true;
  bool on_green = false;
  std::map<std::uint64_t, std::uint64_t> unconfirmed;  // by writer
  std::map<std::size_t, ServerMark> heard;
};

// Green is a logical replica of blue. Replication, confirmations and gossip are all late, and each
// node loses blue at a time of its own, and may find it again.
class Switchover {
 public:
  Switchover(std::uint64_t seed, bool gossips) : random_(seed), gossips_(gossips) {
    for (std::uint64_t i = 0; i < kNodes; ++i)
      members_.emplace_back(1 + i * kWritersPerNode).history.admit(blue_);
    for (Member& member : members_) {
      for (std::size_t from = 0; from < kNodes; ++from) hear(member, from);
    }
  }

  // Empty if all nodes end on one server, and green never lacks a confirmed write while one uses
  // it. After an unsteady time, blue either stays or is gone.
  std::string run() {
    const double replication = 0.008 * static_cast<double>(1U << random_.below(8));
    const std::uint64_t unsteady_steps = random_.below(600);
    for (std::uint64_t steps = 0; steps < 500'000; ++steps) {
      if (steps == unsteady_steps) {
        blue_stays_ = random_.chance(0.5);
        returns_ = blue_stays_ ? 0.5 : 0;
      }
      if (blue_stays_ && std::ranges::all_of(members_, &Member::reaches_blue)) return {};
      step(members_[random_.below(kNodes)]);
      if (random_.chance(replication) && !unreplicated_.empty()) {
        green_.commits[unreplicated_.front().writer] = unreplicated_.front().number;
        unreplicated_.pop_front();
      }
      if (std::ranges::none_of(members_, &Member::on_green)) continue;
      for (const auto& [writer, number] : confirmed_) {
        if (green_.commits[writer] < number) return "green lacks a confirmed write";
      }
      if (std::ranges::all_of(members_, &Member::on_green)) return {};
    }
    return "the nodes never agree on a server";
  }

 private:
  void step(Member& member) {
    if (random_.chance(0.2)) return hear(member, random_.below(kNodes));
    if (!member.reaches_blue)
      return random_.chance(returns_) ? try_blue(member) : try_green(member);
    member.reaches_blue = blue_stays_ || !random_.chance(0.05);
    const std::uint64_t renewer = member.history.renewer();
    const std::uint64_t writer = renewer + random_.below(kWritersPerNode);
    if (const auto open = member.unconfirmed.extract(writer)) {
      if (member.history.acknowledge(blue_.run, writer, open.mapped(), 0))
        confirmed_[writer] = open.mapped();
      return;
    }
    std::uint64_t& number = blue_.commits[writer];
    number = writer == renewer ? member.history.next_renewal() : number + 1;
    member.unconfirmed[writer] = number;
    unreplicated_.push_back({writer, number});
  }

  void hear(Member& member, std::size_t from) {
    const Member& other = members_[from];
    if (&other == &member || !gossips_) return;
    member.heard[from] = other.history.mark(other.reaches_blue || other.on_green);
    std::vector<ServerMark> all;
    all.reserve(member.heard.size());
    for (const auto& [sender, mark] : member.heard) all.push_back(mark);
    for (ServerMark& mark : all) mark.proof = ServerMark::Proof::passed;
    member.history.set_others(std::move(all), member.reaches_blue || member.on_green);
  }

  void try_blue(Member& member) {
    member.unconfirmed.clear();
    member.reaches_blue = member.history.admit(blue_) == History::Verdict::intact;
  }

  void try_green(Member& member) {
    const History::Verdict verdict = member.history.admit(green_);
    if (verdict == History::Verdict::successor) green_.timeline += 1U << 20U;
    member.on_green = verdict < History::Verdict::former_primary;
  }

  Random random_;
  bool gossips_;
  bool blue_stays_ = false;
  double returns_ = 0.02 * static_cast<double>(random_.below(4));
  History::Server blue_{.run = 1U << 12U, .timeline = 1, .system = 1};
  History::Server green_{.run = 2U << 12U, .timeline = 1, .system = 2};
  std::deque<Member> members_;
  std::deque<Write> unreplicated_;
  std::map<std::uint64_t, std::uint64_t> confirmed_;
};

TEST(Switchover, NoNodeUsesGreenBeforeItHasEveryConfirmedWrite) {
  const auto first = static_cast<std::uint64_t>(GTEST_FLAG_GET(random_seed));
  for (std::uint64_t seed = first; seed < first + 2000; ++seed)
    ASSERT_EQ(Switchover(seed, true).run(), "") << "seed " << seed;
}

TEST(Switchover, WritesAreLostIfEachNodeJudgesAlone) {
  int losses = 0;
  for (std::uint64_t seed = 1; seed <= 20; ++seed)
    losses += Switchover(seed, false).run() == "green lacks a confirmed write" ? 1 : 0;
  EXPECT_GT(losses, 0);
}

}  // namespace
}  // namespace shardbus::store::switchover_test

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <functional>

#include "base/random.hpp"
#include "core/delivery/termination_detector.hpp"

namespace shardbus::core {
namespace {

enum class WaveFault : std::uint8_t { none, no_barrier, no_wait_for_handlers, no_counters };

// Members pass chains of tells on. Any delay is possible, and probes and reports get lost.
class WaveWorld {
 public:
  WaveWorld(std::uint64_t seed, WaveFault fault) : random_(seed), fault_(fault) {
    members_.resize(random_.between(1, 4));
    for (std::size_t i = 0; i < members_.size(); ++i) keys_.push_back(NodeKey{i + 1});
    detector_.ask({.in_wave = true});
    detector_.set_members(keys_);
    for (auto chains = random_.between(1, 3); chains > 0; --chains) tell(any(), random_.below(20));
  }

  // Returns how many tells are left when the detector has settled, or nothing if it never does.
  std::optional<std::size_t> run() {
    const bool has_clients = random_.chance(0.5);
    const double handling = random_.chance(0.5) ? 0.3 : 0.01;
    const double arriving = random_.chance(0.5) ? 0.3 : 0.01;
    for (; !detector_.settled(); ++step_) {
      if (step_ == 200'000) return std::nullopt;
      if (has_clients) ++any().arrivals;
      if (random_.chance(handling)) handle(any());
      if (random_.chance(arriving)) deliver(any());
      send_probe(random_.below(members_.size()));
      if (signals_.empty() || random_.chance(0.3)) continue;
      std::swap(signals_[random_.below(signals_.size())], signals_.back());
      const std::function<void()> signal = std::move(signals_.back());
      signals_.pop_back();
      if (random_.chance(0.9)) signal();
    }
    std::size_t left = 0;
    for (const Member& member : members_) left += member.mailbox.size() + member.sent.size();
    return left;
  }

 private:
  struct Tell {
    std::uint64_t since = 0, steps_left = 0;
  };
  struct Member {
    std::deque<Tell> mailbox, sent;
    std::uint64_t arrivals = 0, tells = 0, caller_tells = 0;
  };

  Member& any() { return members_[random_.below(members_.size())]; }
  [[nodiscard]] Time now() const { return Time(std::chrono::milliseconds(step_ * 50)); }
  void tell(Member& from, std::uint64_t steps) const { from.sent.push_back({step_, steps}); }

  void handle(Member& member) const {
    if (member.mailbox.empty()) return;
    if (const std::uint64_t steps = member.mailbox.front().steps_left) tell(member, steps - 1);
    member.mailbox.pop_front();
  }

  void deliver(Member& from) {
    if (from.sent.empty()) return;
    Member& to = any();
    to.mailbox.push_back({step_, from.sent.front().steps_left});
    from.sent.pop_front();
    if (fault_ == WaveFault::no_counters) return;
    ++to.arrivals;
    ++(random_.chance(0.5) ? to.tells : to.caller_tells);
  }

  [[nodiscard]] WorkReport answer(const Member& member, const WorkProbe& probe) const {
    const auto has_older = [](const std::deque<Tell>& tells, std::uint64_t step) {
      return !tells.empty() && tells.front().since <= step;
    };
    auto [cut, barrier] = probe.progress;
    if (cut == 0) cut = step_;
    const bool waits = fault_ != WaveFault::no_wait_for_handlers && has_older(member.mailbox, cut);
    if (barrier == 0 && !waits) barrier = step_;
    const bool sends = fault_ != WaveFault::no_barrier && has_older(member.sent, barrier);
    return {.id = probe.id,
            .progress = {cut, barrier},
            .done = barrier != 0 && !sends,
            .arrivals = member.arrivals,
            .entity_tells = member.tells,
            .caller_tells = member.caller_tells};
  }

  void send_probe(std::size_t to) {
    const std::optional<WorkProbe> due = detector_.next_probe(keys_[to], step_, now());
    if (!due) return;
    signals_.emplace_back([this, to, probe = *due] {
      signals_.emplace_back([this, to, report = answer(members_[to], probe)] {
        detector_.on_report(keys_[to], report, now());
      });
    });
  }

  Random random_;
  WaveFault fault_;
  std::uint64_t step_ = 1;
  std::vector<Member> members_;
  std::vector<NodeKey> keys_;
  std::vector<std::function<void()>> signals_;
  TerminationDetector detector_;
};

TEST(Termination, IsDetectedAndOnlyWhenNoTellIsLeft) {
  for (std::uint64_t seed = 1; seed <= 500; ++seed)
    ASSERT_EQ(WaveWorld(seed, WaveFault::none).run(), 0U) << "seed " << seed;
}

TEST(Termination, NeedsEachRuleOfAMember) {
  for (const WaveFault fault :
       {WaveFault::no_barrier, WaveFault::no_wait_for_handlers, WaveFault::no_counters}) {
    std::uint64_t seed = 1;
    while (seed < 100 && WaveWorld(seed, fault).run() == 0U) ++seed;
    EXPECT_LT(seed, 100U) << "fault " << static_cast<int>(fault);
  }
}

}  // namespace
}  // namespace shardbus::core

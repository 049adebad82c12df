// Election and membership get digests that follow no protocol, with lists that are empty, unordered
// or name a node twice. None may break an invariant, which would abort this program.
#include "core/downing/policy.hpp"
#include "core/election/election.hpp"
#include "core/membership/membership.hpp"
#include "property/core/invariants/runs.hpp"

namespace shardbus::any_input {
namespace {

constexpr NodeKey kSubject{2};

class Values : public Random {
 public:
  using Random::Random;

  std::uint64_t near(std::uint64_t value) {
    if (chance(0.002)) return kMaxWireInteger;
    if (chance(0.05)) return 0;
    return std::max<std::uint64_t>(value + below(3), 1) - 1;
  }
  Term near(Term term) { return Term{near(term.value)}; }
  Stamp near(const Stamp& stamp) {
    return chance(0.5) ? stamp : Stamp{near(stamp.term), key(), near(stamp.number + 1)};
  }
  NodeKey key() { return NodeKey{below(5)}; }
  KeySet keys(double more = 0.3) {
    KeySet drawn;
    while (chance(more)) drawn.push_back(key());
    if (chance(0.9)) return joined({}, drawn);
    return drawn;
  }
  NodeInfo node(NodeKey of) {
    return {std::to_string((chance(0.9) ? of : key()).value), below(3), of, "", "", ""};
  }
  MemberSet set(const Stamp& stamp) {
    MemberSet drawn{near(stamp), {}, keys(), chance(0.7), chance(0.2), keys()};
    for (const NodeKey member : keys(0.85)) {
      const auto state = chance(0.6) ? MemberState::up : static_cast<MemberState>(below(6));
      drawn.members.push_back({node(member), state, near(stamp.number)});
    }
    return drawn;
  }
  Time later() { return now_ += std::chrono::milliseconds(below(chance(0.1) ? 3000 : 100)); }

 private:
  Time now_{};
};

class ElectionSubject {
 public:
  explicit ElectionSubject(std::uint64_t seed)
      : any_(seed), election_({kSubject, std::chrono::seconds(1), seed, downing::quorum_of({})}) {}

  void step() {
    const Time now = any_.later();
    for (const election::Output& output : election_.step(now, input())) {
      const auto* claimed = std::get_if<election::Claimed>(&output);
      if (claimed == nullptr) continue;
      EXPECT_LT(claimed_, claimed->term) << "a term was claimed twice";
      claimed_ = claimed->term;
    }
  }

 private:
  election::Input input() {
    const Term term = election_.vote().term;
    switch (any_.below(12)) {
      case 0: {
        election::View view{any_.set(stamp_), any_.keys(), any_.keys(), any_.keys(), any_.keys()};
        stamp_ = view.set.stamp;
        return view;
      }
      case 1:
        return election::DigestSent{++sent_};
      case 2:
        return election::TermSeen{any_.near(term), any_.chance(0.5)};
      case 3:
        return election::GiveUp{};
      case 4:
        return election::Tick{};
      default: {
        const NodeKey from = any_.key();
        const NodeKey claimant = std::array{from, kSubject, any_.key()}.at(any_.below(3));
        return election::DigestSeen{from,
                                    any_.near(++seen_),
                                    {any_.near(term), claimant, any_.near(sent_)},
                                    any_.chance(0.2) ? any_.near(term) : Term{},
                                    any_.near(stamp_)};
      }
    }
  }

  Values any_;
  election::Election election_;
  Stamp stamp_;
  Term claimed_;
  std::uint64_t sent_ = 0;
  std::uint64_t seen_ = 0;
};

class MembershipSubject {
 public:
  explicit MembershipSubject(std::uint64_t seed) : any_(seed) {
    if (any_.chance(0.5)) membership_.step({}, membership::Create{any_.node(kSubject)});
  }

  void step() {
    const Time now = any_.later();
    const MemberSet before = membership_.set();
    membership_.step(now, input(before.stamp));
    const MemberSet& after = membership_.set();
    EXPECT_TRUE(after.stamp != before.stamp || after.members == before.members)
        << "one stamp named two lists";
  }

 private:
  membership::Input input(const Stamp& stamp) {
    if (any_.chance(0.6)) return membership::Seen{any_.key(), any_.set(stamp)};
    membership::Wishes wishes{any_.keys(), any_.keys(), any_.keys(0.9), any_.keys(),
                              any_.keys(), {},          any_.keys(),    any_.chance(0.1)};
    for (const NodeKey key : any_.keys()) wishes.joiners.push_back(any_.node(key));
    return membership::Decide{any_.chance(0.7) ? stamp.term : any_.near(stamp.term), wishes};
  }

  Values any_;
  membership::Membership membership_{{kSubject, downing::quorum_of({})}};
};

TEST(AnyInput, KeepsTheInvariantsOfAnElection) {
  run_seeds<ElectionSubject>(500, 300);
}

TEST(AnyInput, KeepsTheInvariantsOfAMemberSet) {
  run_seeds<MembershipSubject>(1000, 60);
}

}  // namespace
}  // namespace shardbus::any_input

// New releases are stored in the order of their arrival, whatever becomes of their hosts.
#include "runtime/catalog/type_releases.hpp"

#include <gtest/gtest.h>

#include "../core/release/described.hpp"

namespace shardbus::runtime {
namespace {

class Arrivals : public ::testing::Test {
 protected:
  using Digests = std::vector<std::uint64_t>;

  Arrivals() { releases_.set_durable(true); }

  // A defined release whose state has an optional field for each letter.
  static release::DescriptionPtr with(std::string_view letters) {
    std::string fields = R"(["total", "int", true])";
    for (const char letter : letters)
      fields += R"(, [")" + std::string(1, letter) + R"(", "int", true])";
    return release::with_fields(fields, R"(, "defined": true)");
  }
  void host(std::vector<release::DescriptionPtr> own) {
    std::vector<Profile> profiles;
    profiles.reserve(own.size());
    for (const auto& one : own) profiles.push_back({.release = one->digest});
    releases_.set_own(std::move(profiles), std::move(own), 0);
  }
  void drain(release::DescriptionPtr last) { releases_.set_own({}, {std::move(last)}, 0); }
  void read(release::History history, std::uint64_t revision) {
    releases_.begin_read();
    releases_.end_read(true);
    releases_.set_stored({std::move(history), revision}, true);
  }
  void write() { releases_.on_written({releases_.history(), releases_.revision() + 1}); }
  [[nodiscard]] Digests live() const {
    Digests digests;
    for (const release::Release& one : releases_.history().releases()) {
      if (!one.retired) digests.push_back(one.description->digest);
    }
    return digests;
  }

  TypeReleases releases_;
  const release::DescriptionPtr first_ = with(""), second_ = with("x"), third_ = with("xy");
};

TEST_F(Arrivals, KeepTheirOrderWhenTheirHostsLeave) {
  host({first_});
  host({first_, second_});
  host({third_});
  read({}, 0);
  EXPECT_EQ(live(), (Digests{first_->digest, second_->digest, third_->digest}));
  EXPECT_TRUE(releases_.is_storing_arrivals());
  EXPECT_FALSE(releases_.may_serve(third_->digest));
  write();
  EXPECT_FALSE(releases_.is_storing_arrivals() || releases_.has_unstored());
  EXPECT_TRUE(releases_.may_serve(third_->digest));
}

TEST_F(Arrivals, GiveWayToAConflictingReleaseThatWasStoredFirst) {
  host({first_});
  host({});
  read(release::history_of({second_}), 1);
  EXPECT_EQ(live(), Digests{second_->digest});
  EXPECT_FALSE(releases_.has_unstored());
}

TEST_F(Arrivals, IncludeARetiredReleaseUnlessItIsRetiredAgain) {
  release::History history = release::history_of({first_, second_});
  history.retire(second_->digest, 2);
  read(history, 2);
  host({second_});
  host({});
  EXPECT_EQ(live(), (Digests{first_->digest, second_->digest}));
  history.add(second_, 3, 0);
  history.retire(second_->digest, 4);
  read(history, 4);
  EXPECT_EQ(live(), Digests{first_->digest});
}

TEST_F(Arrivals, LeaveOutAReleaseThatIsRetiredWhileItsLastHostDrains) {
  release::History history = release::history_of({first_, second_});
  read(history, 1);
  host({second_});
  drain(second_);
  history.retire(second_->digest, 2);
  read(history, 2);
  EXPECT_EQ(live(), Digests{first_->digest});
  EXPECT_TRUE(releases_.may_serve(second_->digest));
  host({second_});
  EXPECT_EQ(live(), (Digests{first_->digest, second_->digest}));
}

TEST_F(Arrivals, KeepTheirOrderBeyondTheLimitOfTheHistory) {
  read({}, 0);
  Digests expected;
  for (std::size_t i = 0; i <= release::History::kReleasesMax; ++i) {
    const auto one = release::with_fields(R"(["f)" + std::to_string(i) + R"(", "int", true])");
    host({one});
    if (i > 0) expected.push_back(one->digest);
  }
  write();
  EXPECT_EQ(live(), expected);
  EXPECT_FALSE(releases_.has_unstored());
}

TEST_F(Arrivals, IncludeOneThatTurnsOutToBeRetired) {
  release::History history = release::history_of({first_, second_});
  history.retire(second_->digest, 2);
  host({second_});
  read(history, 2);
  EXPECT_TRUE(releases_.is_storing_arrivals());
  host({});
  EXPECT_EQ(live(), (Digests{first_->digest, second_->digest}));
}

TEST_F(Arrivals, AreAwaitedUntilTheStoreFailsAfterThem) {
  const auto fail_to_read = [this] {
    releases_.begin_read();
    releases_.end_read(false);
  };
  fail_to_read();
  host({first_});
  EXPECT_TRUE(releases_.is_storing_arrivals());
  fail_to_read();
  EXPECT_FALSE(releases_.is_storing_arrivals());
  host({second_});
  EXPECT_TRUE(releases_.is_storing_arrivals());
  releases_.on_write_failed();
  EXPECT_FALSE(releases_.is_storing_arrivals());
}

TEST_F(Arrivals, AreNotPassedOnAsStored) {
  read(release::history_of({first_}), 1);
  host({second_});
  ASSERT_NE(releases_.as_stored(), nullptr);
  EXPECT_EQ(releases_.as_stored()->history.find(second_->digest), nullptr);
}

}  // namespace
}  // namespace shardbus::runtime

// The resolver, and what is decided with its records: seeds, listen addresses and proof of death.
#include <gmock/gmock.h>

#include "network/loopback.hpp"
#include "runtime/node/seed_lookup.hpp"
#include "transport/death_probe.hpp"
#include "transport/node_addresses.hpp"
#include "transport/resolver.hpp"

namespace shardbus::transport {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class Names : public testing::Test {
 protected:
  Records resolve(const std::string& name) { return resolver_.wait_for(name, 20s); }

  MockDns dns_;
  Resolver resolver_;
};

TEST_F(Names, StalledLookupsDelayNoOtherAndAreNotRepeated) {
  for (int i = 0; i < 40; ++i) {
    const std::string name = "stalled" + std::to_string(i);
    dns_.set(name, "stall");
    const LookupNumber first = resolver_.refresh(name);
    EXPECT_EQ(resolver_.refresh(name), first);
  }
  dns_.set("a", "127.0.0.3 127.0.0.2 127.0.0.3");
  EXPECT_THAT(resolve("a").hosts, ElementsAre("127.0.0.3", "127.0.0.2"));
  EXPECT_EQ(resolver_.find("stalled0").outcome, Records::Outcome::pending);
}

TEST_F(Names, RecordsOutliveAnOutage) {
  dns_.set("a", "127.0.0.2");
  const Records before = resolve("a");
  dns_.set("a", "fail");
  const Records after = resolve("a");
  EXPECT_EQ(after.outcome, Records::Outcome::failed);
  EXPECT_THAT(after.hosts, ElementsAre("127.0.0.2"));
  EXPECT_EQ(after.found_by, before.found_by);
  dns_.set("a", "127.0.0.3");
  EXPECT_THAT(resolve("a").hosts, ElementsAre("127.0.0.3"));
}

TEST_F(Names, AStalledNameInASeedFileHidesNoOtherEntry) {
  dns_.set("slow", "stall");
  dns_.set("b", "127.0.0.3 127.0.0.2");
  dns_.set("seeds", "slow:1\nunknown:2\ndns://b:3\n127.0.0.1:4\n");
  runtime::SeedLookup lookup(resolver_, *parse_seed("file://" + MockDns::folder() + "/seeds"));
  const runtime::LookedUp& found = lookup.found();
  lookup.refresh();
  ASSERT_TRUE(eventually([&] { return lookup.poll() && found.addresses.size() == 3; }));
  EXPECT_THAT(found.addresses,
              ElementsAre("tcp://127.0.0.1:4", "tcp://127.0.0.2:3", "tcp://127.0.0.3:3"));
  EXPECT_FALSE(found.known) << "the stalled name may be that of a running cluster";
  EXPECT_THAT(found.waiting, HasSubstr("slow: the name server has not answered"));
  dns_.set("slow", "127.0.0.9");
  ASSERT_TRUE(eventually([&] { return lookup.poll() && found.known; }));
  EXPECT_EQ(found.addresses.size(), 4U);
}

TEST_F(Names, AMistakeInASeedFileLeavesItsAddressesIncomplete) {
  dns_.set("seeds", "127.0.0.1:4\n127.0.0.2\n");
  runtime::SeedLookup lookup(resolver_, *parse_seed("file://" + MockDns::folder() + "/seeds"));
  lookup.refresh();
  ASSERT_TRUE(eventually([&] { return lookup.poll() && !lookup.found().addresses.empty(); }));
  EXPECT_FALSE(lookup.found().known);
}

TEST_F(Names, AListenNameBecomesAnAddressOfThisMachine) {
  dns_.set("me", "192.0.2.1 127.0.0.2");
  const auto local = listen_addresses({.listen = "me:7400"}, resolver_);
  EXPECT_EQ(local.value().gossip, "tcp://127.0.0.2:7402");
  dns_.set("other", "192.0.2.1");
  EXPECT_THAT(listen_addresses({.peer_listen = "other:1"}, resolver_).error().text(),
              HasSubstr("peer_listen tcp://other:1: other resolves to 192.0.2.1"));
}

class NamedPeer : public Names {
 protected:
  static constexpr std::uint64_t kPeer = 7;

  void track(const std::string& records) {
    dns_.set("peer", records);
    probe_.track(kPeer, endpoint());
    (void)resolve("peer");
    EXPECT_THAT(probe_.collect(now_), IsEmpty());
  }
  // Runs one probe to its end. Unless the name is stalled, its lookup takes no virtual time.
  bool proven(bool stalled = false) {
    probe_.start(kPeer, endpoint(), now_);
    if (!stalled) (void)resolve("peer");
    bool dead = false;
    EXPECT_TRUE(eventually([&] {
      dead = !probe_.collect(now_).empty();
      now_ += 10ms;
      return probe_.next_deadline() == kNever;
    }));
    return dead;
  }
  [[nodiscard]] std::string endpoint() const { return "peer:" + std::to_string(port_); }

  Listener listener_{"127.0.0.2"};
  std::uint16_t port_ = listener_.port();
  Time now_ = Time{} + 1h;
  DeathProbe probe_{resolver_};
};

TEST_F(NamedPeer, IsDeadOnlyIfAllRecordsRefuse) {
  track("127.0.0.3 127.0.0.2");
  EXPECT_FALSE(proven());
  listener_.close();
  EXPECT_TRUE(proven());
}

TEST_F(NamedPeer, IsNotDeadWhileOneRecordIsSilent) {
  Listener silent("127.0.0.3", port_, 0);
  silent.drop_packets();
  track("127.0.0.2 127.0.0.3");
  listener_.close();
  EXPECT_FALSE(proven());
}

TEST_F(NamedPeer, IsNotDeadBecauseALookupFails) {
  for (const std::string answer : {"", "fail", "stall"}) {
    dns_.set("peer", answer);
    EXPECT_FALSE(proven(answer == "stall")) << answer;
  }
}

TEST_F(NamedPeer, IsJudgedByItsKnownAddressDuringAnOutage) {
  track("127.0.0.2");
  dns_.set("peer", "stall");
  EXPECT_FALSE(proven(true));
  listener_.close();
  EXPECT_TRUE(proven(true));
}

TEST_F(NamedPeer, IsNotJudgedByTheAddressOfItsPredecessor) {
  dns_.set("peer", "127.0.0.3");
  (void)resolve("peer");
  track("fail");
  EXPECT_FALSE(proven());
}

TEST_F(NamedPeer, IsNotJudgedByTheAddressOfItsReplacement) {
  track("127.0.0.2");
  dns_.set("peer", "127.0.0.3");
  EXPECT_FALSE(proven());
  EXPECT_FALSE(proven());
}

TEST_F(NamedPeer, IsNotDeadBecauseItHasMoved) {
  track("127.0.0.3");
  dns_.set("peer", "127.0.0.2");
  EXPECT_FALSE(proven());
}

}  // namespace
}  // namespace shardbus::transport

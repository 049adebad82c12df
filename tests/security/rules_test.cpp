// Access files, certificates, rights and rates, without sockets.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <set>

#include "core/access/rate_limit.hpp"
#include "core/delivery/pending_asks.hpp"
#include "security/access_file.hpp"
#include "security/certificate.hpp"
#include "security/files.hpp"
#include "security/secret_numbers.hpp"

namespace shardbus::rules_test {
namespace {

using std::chrono::milliseconds;
using testing::HasSubstr;
using testing::Not;

std::string new_key() {
  return generate_key_pair().value().public_key;
}

access::Rights client_named(const access::Policy& policy, const std::string& name) {
  for (const auto& [key, rights] : policy.clients) {
    if (rights->name == name) return *rights;
  }
  throw std::out_of_range(name);
}

access::Policy fixture(const std::string& own_key) {
  const std::string path =
      std::string(std::getenv("SHARDBUS_SOURCE_DIR")) + "/tests/security/fixtures/access-v1.toml";
  return security::parse_access_file(security::read_file(path, 4096).value(), path, own_key)
      .value();
}

TEST(AccessFile, Version1IsRead) {
  const std::string own = new_key();
  const access::Policy policy = fixture(own);
  EXPECT_THAT(policy.node_keys, testing::ElementsAre(own, testing::SizeIs(40)));
  EXPECT_EQ(policy.clients.size(), 4U);
  EXPECT_EQ(client_named(policy, "shop").rate, 1000U);
  EXPECT_EQ(client_named(policy, "operator").rate, 0U);
  EXPECT_EQ(client_named(policy, "dashboard").rate, std::nullopt);
  EXPECT_TRUE(policy.find(own)->admin);
  EXPECT_EQ(policy.find(new_key()), nullptr);
  EXPECT_EQ(policy.find(""), nullptr);
}

TEST(Rights, CoverOnlyWhatIsListed) {
  const access::Rights shop = client_named(fixture(new_key()), "shop");
  EXPECT_TRUE(shop.may_send("cart", "anything"));
  EXPECT_TRUE(shop.may_send("shop.stock", "get"));
  EXPECT_TRUE(shop.may_send("other", "ping"));
  EXPECT_FALSE(shop.may_send("shop.stock", "set"));
  EXPECT_FALSE(shop.may_send("shop.stock", "*"));
  EXPECT_FALSE(shop.may_send("cart2", "get"));
  EXPECT_FALSE(shop.may_send("$node", "ping"));
  EXPECT_TRUE(shop.may_host("cart"));
  EXPECT_FALSE(shop.may_host("shop.stock"));
}

TEST(Rights, AdministrationHasThreeLevels) {
  const access::Policy policy = fixture(new_key());
  const auto levels = [&](const char* method) {
    std::string allowed;
    for (const char* name : {"shop", "dashboard", "operator"})
      allowed += client_named(policy, name).may_send("$node", method) ? name[0] : '-';
    return allowed;
  };
  EXPECT_EQ(levels("deduplicates"), "sdo");
  EXPECT_EQ(levels("status"), "-do");
  for (const char* method :
       {"order", "down", "entities", "events", "traffic", "store_state", "new"})
    EXPECT_EQ(levels(method), "--o") << method;
  EXPECT_FALSE(client_named(policy, "operator").may_send("cart", "get"));
}

TEST(AccessFile, EveryFaultIsNamedWithItsLine) {
  const std::string own = new_key();
  const std::string text =
      "version = 1\n[clients.a]\nkeys = [\"" + own + "\", \"short\"]\n" +
      "cal = {}\nadmin = 1\nrate = -1\nhost = [\"$node\", \"a*\"]\n[clients.b]\n";
  const Status refused = security::parse_access_file(text, "f", own).error();
  EXPECT_EQ(refused.code(), Errc::invalid_argument);
  for (const char* fault :
       {"f:3: a node key cannot", "f:3: a key has 5 characters", "f:4: unknown key 'cal'",
        "f:5: admin must", "f:6: rate must", "f:7: type '$node' is reserved",
        "f:7: type 'a*' is a pattern", "f:8: client 'b' needs"})
    EXPECT_THAT(refused.text(), HasSubstr(fault));
}

TEST(AccessFile, AnEmptyOrLaterFileIsRefused) {
  EXPECT_THAT(security::parse_access_file("", "f", "").error().text(), HasSubstr("version = 1"));
  EXPECT_THAT(security::parse_access_file("version = 2", "f", "").error().text(),
              HasSubstr("later release"));
}

TEST(Certificates, SurviveARoundTripAndStayOutOfErrors) {
  for (int i = 0; i < 200; ++i) {
    const KeyPair keys = generate_key_pair().value();
    std::string text = security::format_certificate(keys);
    const KeyPair read = security::parse_certificate(text, "f").value();
    EXPECT_EQ(read.public_key + read.secret_key, keys.public_key + keys.secret_key);
    text.erase(text.size() - 3, 1);
    EXPECT_THAT(security::parse_certificate(text, "f").error().text(),
                HasSubstr("f:6: secret-key has 39 characters"));
    EXPECT_THAT(read_certificate(keys.secret_key).error().text(), Not(HasSubstr(keys.secret_key)));
  }
}

TEST(RateLimit, AllowsASecondAtOnceAndThenItsRate) {
  access::RateLimit limit(100);
  Time now = Time{} + std::chrono::hours(1);
  const auto taken = [&] {
    int count = 0;
    while (limit.take(now)) ++count;
    return count;
  };
  EXPECT_EQ(taken(), 100);
  now += milliseconds(255);
  EXPECT_EQ(taken(), 25);
  now += std::chrono::hours(1);
  for (int i = 0; i < 300; ++i) limit.charge(now);
  EXPECT_EQ(limit.debt(now), std::chrono::seconds(2));
  EXPECT_EQ(taken(), 0);
  EXPECT_EQ(limit.debt(now + std::chrono::seconds(2)), Duration::zero());
}

TEST(SecretSlots, AreFoundOnlyByTheirOwnNumber) {
  core::PendingAsks<int> asks(1000, security::SecretNumbers());
  std::vector<std::uint64_t> slots(1000);
  std::set<std::uint64_t> seen;
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 1000; ++i) slots[i] = asks.open({i, kNoNode, Time{}});
    for (const std::uint64_t earlier : seen) EXPECT_EQ(asks.find(earlier), nullptr);
    for (int i = 0; i < 1000; ++i) {
      EXPECT_LE(slots[i], kMaxWireInteger);
      EXPECT_EQ(asks.find(slots[i] + 1), nullptr);
      EXPECT_EQ(asks.find((std::uint64_t{1} << 24) + i), nullptr);
      EXPECT_EQ(asks.at(slots[i]).origin, i);
      EXPECT_TRUE(asks.close(slots[i]).has_value());
      EXPECT_FALSE(asks.close(slots[i]).has_value());
      seen.insert(slots[i]);
    }
  }
  EXPECT_EQ(seen.size(), 3000U);
}

}  // namespace
}  // namespace shardbus::rules_test

// Keys and access rules through the C++ API, on nodes of this process.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <mutex>
#include <shardbus/shardbus.hpp>
#include <thread>

namespace shardbus::secured_test {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

constexpr milliseconds kPatience{30'000};

struct Total {
  std::uint64_t total = 0;
  std::uint64_t handle(const std::uint64_t& amount) { return total += amount; }
  [[nodiscard]] std::uint64_t save() const { return total; }
  void load(std::uint64_t saved) { total = saved; }
};

struct Secured : testing::Test {
  Secured() {
    std::string pattern = testing::TempDir() + "shardbus-keys-XXXXXX";
    folder = mkdtemp(pattern.data());
    fs::create_directory(folder / "nodes");
    for (const char* name : {"nodes/old", "app", "stranger"}) keygen(name);
    allow(R"(call = { total = ["add"] })");
  }
  ~Secured() override { fs::remove_all(folder); }

  void keygen(const std::string& name) const {
    write_certificates(folder / name, generate_key_pair().value()).check();
  }
  [[nodiscard]] std::string quoted_key(const fs::path& file) const {
    return '"' + read_certificate(folder / file).value().public_key + '"';
  }
  void allow(const std::string& rights, const std::string& client = "app") const {
    std::ofstream file(folder / "access.toml");
    file << "version = 1\nnodes = [";
    for (const auto& entry : fs::directory_iterator(folder / "nodes")) {
      if (entry.path().extension() == ".key") file << quoted_key(entry.path()) << ",";
    }
    file << "]\n[clients.app]\nkeys = [" << quoted_key(client + ".key") << "]\n" << rights << "\n";
  }
  Node start(const std::string& key = "old", const std::vector<std::string>& seeds = {}) {
    NodeOptions options{.listen = "127.0.0.1:0", .seeds = seeds};
    options.log = [](LogLevel, std::string_view, std::string_view) {};
    options.security = {folder / "nodes" / (key + ".key_secret"), folder / "access.toml", true,
                        [this](const AuditRecord& record) {
                          const std::lock_guard lock(mutex);
                          audited.push_back(record.client + " " + record.action + " " +
                                            record.outcome + " " + std::to_string(record.serial));
                        }};
    Node node = Node::start(options).value();
    node.host<Total>("total", TypeOptions{.shard_count = 8}, on<std::uint64_t>("add"),
                     on<std::uint64_t>("other"))
        .check();
    node.wait_ready(kPatience, seeds.empty() ? 1 : 2).check();
    return node;
  }
  [[nodiscard]] Result<Client> connect(const Node& node, const std::string& key = "app",
                                       const std::string& server = "nodes") const {
    ClientOptions options{.nodes = {node.listen_address()}, .connect_timeout = kPatience};
    options.log = [](LogLevel, std::string_view, std::string_view) {};
    if (!key.empty()) options.security = {folder / (key + ".key_secret"), folder / server};
    return Client::connect(options);
  }
  std::vector<std::string> audit() {
    const std::lock_guard lock(mutex);
    return audited;
  }

  fs::path folder;
  std::mutex mutex;
  std::vector<std::string> audited;
};

Result<std::uint64_t> add(const Client& client, std::uint64_t amount, const char* method = "add") {
  return client.entity("total", "t").ask<std::uint64_t>(method, amount, kPatience);
}

TEST_F(Secured, EachWrongKeyIsNamed) {
  const Node node = start();
  const auto refusal = [](const Result<Client>& client) {
    return client ? "connected" : client.error().message();
  };
  EXPECT_THAT(refusal(connect(node, "")), HasSubstr("authentication failed: the node requires"));
  EXPECT_THAT(refusal(connect(node, "stranger")), HasSubstr("does not admit the key"));
  EXPECT_THAT(refusal(connect(node, "app", "stranger.key")), HasSubstr("wrong server key"));
  EXPECT_THAT(refusal(connect(node, "app", "nodes/old.key_secret")), HasSubstr("invalid_argument"));
  const Node plain = Node::start({.listen = "127.0.0.1:0"}).value();
  EXPECT_THAT(refusal(connect(plain)), HasSubstr("the node has no key"));
  EXPECT_EQ(add(connect(node).value(), 1).value(), 1U);
}

TEST_F(Secured, ADeniedTellFailsTheNextFlushOnly) {
  const Node node = start();
  const Client client = connect(node).value();
  EXPECT_EQ(add(client, 1, "other").error().code(), Errc::not_authorised);
  client.entity("total", "t").tell("other", 10).check();
  client.entity("total", "t").tell("add", 100).check();
  EXPECT_THAT(client.flush(kPatience).message(),
              HasSubstr("not_authorised: tells that were refused since the last flush: 1;"));
  EXPECT_TRUE(client.flush(kPatience));
  EXPECT_EQ(add(client, 0).value(), 100U);
}

TEST_F(Secured, AReloadChangesOpenSessionsUnlessTheFileIsBad) {
  Node node = start();
  const Client client = connect(node).value();
  allow("call = 1");
  EXPECT_THAT(node.reload_access().message(), HasSubstr("access.toml:5: call must"));
  EXPECT_TRUE(add(client, 1));
  allow(R"(call = { total = ["other"] })");
  node.reload_access().check();
  EXPECT_EQ(add(client, 1).error().code(), Errc::not_authorised);
  EXPECT_EQ(add(client, 1, "other").value(), 2U);
  node.stop();
  EXPECT_EQ(node.reload_access().code(), Errc::stopped);
}

TEST_F(Secured, ARevokedClientIsToldSoAndComesBackWhenAdmittedAgain) {
  Node node = start();
  const Client client = connect(node).value();
  allow("", "stranger");
  node.reload_access().check();
  Result<std::uint64_t> reply = add(client, 1);
  if (!reply && reply.error().code() == Errc::unknown_outcome) reply = add(client, 1);
  ASSERT_FALSE(reply);
  EXPECT_THAT(reply.error().message(), HasSubstr("not_authorised: authentication failed"));
  allow(R"(call = { total = ["add"] })");
  node.reload_access().check();
  const auto deadline = std::chrono::steady_clock::now() + kPatience;
  while (!(reply = add(client, 5)) && std::chrono::steady_clock::now() < deadline)
    std::this_thread::sleep_for(milliseconds(10));
  EXPECT_EQ(reply.value(), 5U);
}

TEST_F(Secured, ActionsAreAuditedWithWhoAskedAndHowTheyEnded) {
  Node node = start();
  const Client client = connect(node).value();
  const std::map<std::string, std::string> nobody{{"node", "nobody"}};
  EXPECT_FALSE(client.entity("$node", "").ask<void>("down", nobody));
  allow("admin = true");
  node.reload_access().check();
  EXPECT_FALSE(client.entity("$node", "").ask<void>("down", nobody));
  EXPECT_TRUE(client.entity("$node", "").ask<void>("status"));
  EXPECT_FALSE(node.entity("$node", "elsewhere").ask<void>("down", nobody));
  EXPECT_THAT(audit(),
              testing::ElementsAre("app down not_authorised 0", "(local) reload ok 0",
                                   "app down requested 1", "app down no_such_node 1",
                                   "(local) down requested 2", "(local) down no_such_node 2"));
}

TEST_F(Secured, ARunningClientFollowsTheClusterToANewNodeKey) {
  Node old = start();
  const Client client = connect(old).value();
  EXPECT_EQ(add(client, 1).value(), 1U);
  keygen("nodes/new");
  allow(R"(call = { total = ["add"] })");
  old.reload_access().check();
  const Node fresh = start("new", {old.listen_address()});
  old.leave(kPatience).check();
  EXPECT_EQ(add(client, 1).value(), 2U);
}

TEST_F(Secured, CertificatesAreNeverReplaced) {
  const std::string before = quoted_key("app.key");
  fs::remove(folder / "app.key_secret");
  EXPECT_THAT(write_certificates(folder / "app", generate_key_pair().value()).message(),
              HasSubstr("exists already"));
  EXPECT_EQ(quoted_key("app.key"), before);
  EXPECT_FALSE(fs::exists(folder / "app.key_secret"));
  EXPECT_EQ(fs::status(folder / "stranger.key_secret").permissions(),
            fs::perms::owner_read | fs::perms::owner_write);
}

TEST(RequireAuth, RefusesANodeWithoutAKey) {
  NodeOptions options{.listen = "127.0.0.1:0"};
  options.security.require_auth = true;
  EXPECT_THAT(Node::start(options).error().message(), HasSubstr("require_auth is on"));
}

}  // namespace
}  // namespace shardbus::secured_test

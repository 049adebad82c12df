// 100,000 retried increments during planned moves and connection resets: each is applied once.
#include <gmock/gmock.h>

#include <netinet/in.h>
#include <sys/socket.h>

#include <atomic>
#include <mutex>
#include <random>
#include <set>

#include "integration/control/cluster.hpp"

namespace shardbus::test {
namespace {

constexpr int kIncrements = 100'000;
constexpr int kCounters = 100;
// These must be answered within one attempt's timeout, or the repeats crowd out all other work.
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
constexpr int kInFlight = 200;
#else
constexpr int kInFlight = 2000;
#endif

struct Listeners {
  std::string listen, peer;
  MSGPACK_DEFINE_MAP(listen, peer)
};

// Breaks this process's own connections to one of its nodes' listeners.
int reset_connections(const std::string& listener) {
  const int port = std::stoi(listener.substr(listener.rfind(':') + 1));
  int count = 0;
  for (int descriptor = 3; descriptor < 512; ++descriptor) {
    sockaddr_in peer{};
    socklen_t size = sizeof peer;
    if (::getpeername(descriptor, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
    const bool ours = peer.sin_family == AF_INET &&
                      ntohl(peer.sin_addr.s_addr) == INADDR_LOOPBACK &&
                      ntohs(peer.sin_port) == port;
    if (ours && ::shutdown(descriptor, SHUT_RDWR) == 0) ++count;
  }
  return count;
}

// Counts the attempts that follow an uncertain outcome.
struct Repeats final : Messenger {
  explicit Repeats(std::shared_ptr<Messenger> inner) : via(std::move(inner)) {}
  void ask(const Outgoing& message, milliseconds timeout, ReplyCallback done) override {
    if (message.headers.find("$repeat") != std::string_view::npos) ++count;
    via->ask(message, timeout, std::move(done));
  }
  Result<std::string> ask_and_wait(const Outgoing& message, milliseconds timeout) override {
    return via->ask_and_wait(message, timeout);
  }
  Status tell(const Outgoing& message) override { return via->tell(message); }
  Status answer(const ReplyAddress& to, const ReplyView& reply) override {
    return via->answer(to, reply);
  }

  std::shared_ptr<Messenger> via;
  static inline std::atomic<int> count = 0;
};

struct RetryFaults : testing::Test {
  RetryFaults() {
    // A busy test machine must not look like a node failure, which would lose state.
    const NodeOptions options{.min_members = 3, .failure_timeout = 20s};
    for (const char* name : {"a", "b", "c"}) {
      nodes.push_back(start(name, nodes.empty() ? nullptr : nodes.data(), options));
      host(nodes.back(), {.shard_count = 32}).check();
      const auto status = nodes.back().entity("$node", "").ask<Listeners>("status").value();
      listeners.insert(listeners.end(), {status.listen, status.peer});
    }
    for (const Node& node : nodes) node.wait_ready(20s, 3).check();
  }

  void increment(const std::shared_ptr<Messenger>& via, int counter) {
    EntityRef(std::make_shared<Repeats>(via), "total", std::to_string(counter))
        .with_retry({.backoff_max = 100ms, .attempt_timeout = 1s})
        .ask<int>("add", 1, 60s, [this, counter](const Result<int>& total) {
          EXPECT_TRUE(total) << total.error().message();
          const std::lock_guard lock(mutex);
          replies.emplace(counter, total.value_or(0));
          ++answered;
        });
  }

  std::mutex mutex;
  std::set<std::pair<int, int>> replies;
  std::atomic<int> answered = 0;
  std::vector<std::string> listeners;
  std::vector<Node> nodes;
};

TEST_F(RetryFaults, EachIncrementIsAppliedOnce) {
  const Client smart = client_of(nodes[0]);
  const Client simple = client_of(nodes[1], {.smart = false});
  const std::array callers{smart.messenger(), simple.messenger(), nodes[2].messenger()};
  auto events = nodes[0].control().subscribe().value();
  std::mt19937 random(testing::UnitTest::GetInstance()->random_seed());
  int resets = 0;
  Repeats::count = 0;
  for (int i = 1; i <= kIncrements; ++i) {
    while (i - answered > kInFlight) std::this_thread::sleep_for(1ms);
    increment(callers[i % 3], i % kCounters);
    if (i % 3000 == 0) resets += reset_connections(listeners[random() % listeners.size()]);
    if (i % 400 == 0)
      order(nodes[0],
            {"total", static_cast<std::uint32_t>(random() % 32), nodes[random() % 3].name()});
  }
  while (answered < kIncrements) std::this_thread::sleep_for(1ms);

  EXPECT_EQ(std::ssize(replies), kIncrements) << "two increments got the same total";
  for (int counter = 0; counter < kCounters; ++counter) {
    const EntityRef entity = smart.entity("total", std::to_string(counter)).with_retry();
    EXPECT_EQ(entity.ask<int>("add", 0, 30s).value(), kIncrements / kCounters);
  }
  const auto moves =
      std::ranges::count(events.next(0ms).value().events, "shard.moved", &ClusterEvent::kind);
  std::cout << moves << " moves, " << resets << " connections reset, " << Repeats::count
            << " repeats of uncertain attempts\n";
  EXPECT_GT(moves, 20);
  EXPECT_GT(Repeats::count, 0);
}

}  // namespace
}  // namespace shardbus::test

// What a subscription costs its writers, and how fast its events arrive.
//
//   tests/support/postgres.py bench_subscriptions EVENTS SOURCES
//
// It measures SQLite, and PostgreSQL if that script runs it. Three types with the same code are
// written in turn, with one event for each ask: one has no subscriber, one has a paused subscriber,
// and one has a running subscriber, whose time includes its last commit.
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <iostream>
#include <semaphore>
#include <shardbus/define.hpp>
#include <thread>

namespace {

using namespace shardbus;
using Clock = std::chrono::steady_clock;
constexpr std::chrono::seconds kPatience{300};
constexpr int kRounds = 5, kInFlight = 1024;

std::atomic<long> handled{0};

struct Deposited {
  std::int64_t cents = 0;
  MSGPACK_DEFINE_MAP(cents)
};

struct Account {
  using StoredEvent = Deposited;
  std::int64_t state = 0;
  void apply(const Deposited& event) { state += event.cents; }
  std::int64_t handle(const std::int64_t& cents, Context& context) {
    context.emit(Deposited{cents});
    return state;
  }
};

struct Sum {
  std::uint64_t state = 0;
  void handle(const SourceEvent<Deposited>& one) {
    if (one.revision != ++state) std::abort();
    ++handled;
  }
  [[nodiscard]] std::uint64_t handle(const bool& /*unused*/) const { return state; }
};
constexpr auto kCount = method<bool, std::uint64_t>("count").read_only();
struct AwaySum : Sum {
  static constexpr auto kDefinition =
      define("away_sum", kCount, subscribes<Deposited>("away", "add"));
};
struct LiveSum : Sum {
  static constexpr auto kDefinition =
      define("live_sum", kCount, subscribes<Deposited>("live", "add"));
};

double seconds_of(const std::function<void()>& work) {
  const auto began = Clock::now();
  work();
  return std::chrono::duration<double>(Clock::now() - began).count();
}

long resident_mib() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word && word != "VmRSS:";) continue;
  long kib = 0;
  status >> kib;
  return kib / 1024;
}

void write(const Node& node, const char* type, long events, long sources) {
  const auto room = std::make_shared<std::counting_semaphore<>>(kInFlight);
  const auto acquire = [&] {  // libstdc++ 12 can miss the wake-up of an untimed wait
    while (!room->try_acquire_for(milliseconds(10))) continue;
  };
  for (long i = 0; i < events; ++i) {
    acquire();
    node.entity(type, std::to_string(i % sources))
        .ask<std::int64_t>("add", i, kPatience, [room](const Result<std::int64_t>& reply) {
          if (!reply) std::abort();
          room->release();
        });
  }
  for (int i = 0; i < kInFlight; ++i) acquire();
}

// The read waits for the node's open commit.
void await_handled(const Node& node, long events) {
  for (const auto began = Clock::now(); handled < events;
       std::this_thread::sleep_for(milliseconds(2))) {
    if (Clock::now() - began > kPatience) throw std::runtime_error("events are missing");
  }
  (void)node.entity<LiveSum>("0").ask(true).value();
}

void change_away(const Node& node, const char* action) {
  const std::string request(pack(std::map<std::string, std::string>{
      {"receiver", "away_sum"}, {"source", "away"}, {"action", action}}));
  (void)node.messenger()
      ->ask_and_wait({"$node", "", "change_subscription", request}, kPatience)
      .value();
}

void report(const char* name, std::vector<double> figures) {
  std::ranges::sort(figures);
  std::printf("  %s: %.2f (%.2f to %.2f)\n", name, figures[kRounds / 2], figures.front(),
              figures.back());
}

void measure(const std::string& url, long events, long sources) {
  Node node = Node::start({.listen = "tcp://127.0.0.1:0", .store = {.url = url}}).value();
  node.host<AwaySum>().check();
  node.host<LiveSum>().check();
  handled = 0;
  for (const char* type : {"alone", "away", "live"}) {
    node.host<Account>(type, TypeOptions{.persistence = Persistence::events},
                       on<std::int64_t>("add"))
        .check();
    write(node, type, sources, sources);
  }
  long expected = 2 * sources;
  await_handled(node, expected);
  change_away(node, "pause");
  const long share = events / kRounds;
  std::vector<double> rates, away, live;
  std::printf("%s\n  MiB as the backlog grows:", url.substr(0, url.find(':')).c_str());
  for (int round = 0; round < kRounds; ++round) {
    std::this_thread::sleep_for(std::chrono::seconds(2));  // until the last marks are removed
    const double alone = seconds_of([&] { write(node, "alone", share, sources); });
    rates.push_back(static_cast<double>(share) / alone / 1000);
    away.push_back(alone / seconds_of([&] { write(node, "away", share, sources); }));
    std::printf(" %ld", resident_mib());
    live.push_back(alone / seconds_of([&] {
                     write(node, "live", share, sources);
                     await_handled(node, expected += share);
                   }));
  }
  std::printf("\n  seconds for each fifth of the backlog:");
  change_away(node, "resume");
  for (int round = 0; round < kRounds; ++round)
    std::printf(" %.2f", seconds_of([&] { await_handled(node, expected += share); }));
  std::printf(", then %ld MiB\n", resident_mib());
  report("thousand events a second without a subscriber", rates);
  report("share of that while the subscriber is away", away);
  report("share of that with a subscriber, end to end", live);
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3 || std::atol(argv[1]) < kRounds || std::atol(argv[2]) < 1) {
    std::cerr << "usage: bench_subscriptions EVENTS SOURCES\n";
    return 2;
  }
  const auto folder =
      std::filesystem::temp_directory_path() / ("subscriptions-" + std::to_string(getpid()));
  std::filesystem::create_directory(folder);
  measure("sqlite:" + (folder / "db").string(), std::atol(argv[1]), std::atol(argv[2]));
  std::filesystem::remove_all(folder);
  if (const char* const url = std::getenv("SHARDBUS_TEST_POSTGRES"))
    measure(url, std::atol(argv[1]), std::atol(argv[2]));
}

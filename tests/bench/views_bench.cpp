// What a view and an index cost a write, and how paging grows with the number of views.
//
//   tests/support/postgres.py bench_views WRITES VIEWS...
//
// It measures SQLite, and PostgreSQL if that script runs it. The entities run inside the node, so
// that no worker hides the cost in the store. Each query runs in a new process, for its memory.
#include <sys/wait.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <semaphore>
#include <set>
#include <shardbus/define.hpp>

namespace {

using namespace shardbus;
using Clock = std::chrono::steady_clock;
constexpr std::chrono::seconds kPatience{120};

struct Balance {
  std::int64_t cents = 0;
  std::string currency = "EUR";
  MSGPACK_DEFINE_MAP(cents, currency)
};

struct Plan {
  std::optional<std::vector<std::string>> index;
  MSGPACK_DEFINE_MAP(index)
};

struct Wallet {
  Balance state;
  std::int64_t handle(const std::int64_t& cents) { return state.cents += cents; }
  [[nodiscard]] Balance view() const { return state; }
};

// Each write changes `cents`, and none changes `currency`.
constexpr auto kAdd = method<std::int64_t, std::int64_t>("add");
struct Unindexed : Wallet {
  static constexpr auto kDefinition = define("unindexed", kAdd);
};
struct ByCurrency : Wallet {
  static constexpr auto kDefinition = define("same_key", kAdd).index("currency");
};
struct ByCents : Wallet {
  static constexpr auto kDefinition = define("changed_key", kAdd).index("currency", "cents");
};

double seconds_since(Clock::time_point start) {
  return std::chrono::duration<double>(Clock::now() - start).count();
}

Node start(const std::string& url, const std::vector<std::string>& types) {
  Node node = Node::start({.listen = "tcp://127.0.0.1:0", .store = {.url = url}}).value();
  for (const std::string& type : types) {
    const TypeOptions options{.persistence = Persistence::state, .view = type != "plain"};
    node.host<Wallet>(type, options, on<std::int64_t>("add")).check();
  }
  return node;
}

double write_rate(const Node& node, const char* type, long writes, long entities, int in_flight) {
  const auto room = std::make_shared<std::counting_semaphore<>>(in_flight);
  const auto acquire = [&] {  // libstdc++ 12 can miss the wake-up of an untimed wait
    while (!room->try_acquire_for(milliseconds(10))) continue;
  };
  const auto began = Clock::now();
  for (long i = 0; i < writes; ++i) {
    acquire();
    node.entity(type, std::to_string(i % entities))
        .ask<std::int64_t>("add", 1 + i * 7919 % 100'003, kPatience,
                           [room](const Result<std::int64_t>& reply) {
                             if (!reply) {
                               std::cerr << reply.error().message() << "\n";
                               std::_Exit(1);
                             }
                             room->release();
                           });
  }
  for (int i = 0; i < in_flight; ++i) acquire();
  return static_cast<double>(writes) / seconds_since(began);
}

void compare_writes(const Node& node, const char* base, const char* other, long writes,
                    int in_flight) {
  std::vector<std::pair<double, double>> rounds;
  for (const char* type : {base, other}) write_rate(node, type, 1000, 1000, 1000);
  for (int round = 0; round < 5; ++round) {
    const double plain = write_rate(node, base, writes, 1000, in_flight);
    rounds.emplace_back(write_rate(node, other, writes, 1000, in_flight) / plain, plain);
  }
  std::ranges::sort(rounds);
  const auto [ratio, plain] = rounds[2];
  std::printf("  %4d in flight: %s %.0f writes/s, %s %.0f: %.2f (%.2f to %.2f)\n", in_flight, base,
              plain, other, plain * ratio, ratio, rounds.front().first, rounds.back().first);
}

void await_index(const Node& node, const char* type) {
  const std::string query = detail::query_payload(type, {{{"currency", "=", "none"}}}, true);
  const auto began = Clock::now();
  do {
    if (Clock::now() - began > kPatience) throw std::runtime_error("an index was not built");
    write_rate(node, type, 1, 1, 1);
  } while (!unpack<Plan>(
                node.messenger()->ask_and_wait({"$node", "", "query", query}, kPatience).value())
                .value()
                .index);
}

long peak_mib() {
  std::ifstream status("/proc/self/status");
  for (std::string word; status >> word && word != "VmHWM:";) continue;
  long kib = 0;
  status >> kib;
  return kib / 1024;
}

void page_through(const Node& node, long views, const std::string& field) {
  const auto began = Clock::now();
  long rows = 0;
  for (const auto& row : node.query("paged", {.order_by = field, .timeout = kPatience}))
    rows += row.value().view.empty() ? 0 : 1;
  if (rows != views) throw std::runtime_error("the query gave " + std::to_string(rows) + " rows");
  std::printf("  %ld views by %s: %.2f s, peak memory %ld MiB\n", views,
              field.empty() ? "id" : field.c_str(), seconds_since(began), peak_mib());
}

bool in_new_process(const std::function<void()>& work) {
  std::fflush(stdout);
  if (::fork() == 0) {
    work();
    std::exit(0);
  }
  int status = 1;
  ::wait(&status);
  return status == 0;
}

bool measure(const std::string& url, long writes, const std::set<long>& sizes) {
  std::printf("%s\n", url.substr(0, url.find(':')).c_str());
  bool good = in_new_process([&] {
    Node node = start(url, {"plain", "viewed"});
    node.host<Unindexed>({.view = true}).check();
    node.host<ByCurrency>({.view = true}).check();
    node.host<ByCents>({.view = true}).check();
    for (const char* type : {"same_key", "changed_key"}) await_index(node, type);
    for (const auto& [base, other] :
         {std::pair("plain", "viewed"), std::pair("unindexed", "same_key"),
          std::pair("unindexed", "changed_key")}) {
      compare_writes(node, base, other, 1 + writes / 100, 1);
      compare_writes(node, base, other, writes, 1000);
    }
  });
  for (const long views : sizes) {
    good &= in_new_process([&] { write_rate(start(url, {"paged"}), "paged", views, views, 1000); });
    for (const char* field : {"", "cents"})
      good &= in_new_process([&] { page_through(start(url, {}), views, field); });
  }
  return good;
}

}  // namespace

int main(int count, char** words) {
  const long writes = count > 1 ? std::atol(words[1]) : 0;
  std::set<long> sizes;
  for (int i = 2; i < count; ++i) sizes.insert(std::atol(words[i]));
  if (writes < 1 || (!sizes.empty() && *sizes.begin() < 1)) {
    std::cerr << "usage: bench_views WRITES VIEWS..., such as 100000 250000 1000000\n";
    return 2;
  }
  const auto folder =
      std::filesystem::temp_directory_path() / ("shardbus-views-" + std::to_string(::getpid()));
  std::filesystem::create_directory(folder);
  bool good = measure("sqlite:" + (folder / "data.db").string(), writes, sizes);
  std::filesystem::remove_all(folder);
  if (const char* url = std::getenv("SHARDBUS_TEST_POSTGRES")) good &= measure(url, writes, sizes);
  return good ? 0 : 1;
}

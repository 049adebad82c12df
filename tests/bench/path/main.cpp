// Our own code on the way of an ask, without sockets and threads: for callgrind, and for perf.
//
// Prints the processor time per ask. tests/bench/instructions.py runs it under callgrind, which
// counts only while `measured` runs.
#include <ctime>

#include <CLI/CLI.hpp>
#include <cstdio>

#include "path/cluster.hpp"

namespace shardbus::bench {
namespace {

struct Options {
  std::string path = "smart";
  std::uint64_t asks = 100'000;
  std::uint64_t window = 1024;
  std::uint64_t entities = 1000;
  bool remember = false;
};

}  // namespace

// Not inline and not hidden: callgrind finds it by its name.
[[gnu::noinline]] void measured(Cluster& cluster, const std::string& path, std::uint64_t asks,
                                std::uint64_t window) {
  if (path == "local") return cluster.ask_at_home(asks, window);
  cluster.ask_by_client(asks, window);
}

namespace {

double cpu_ns() {
  timespec now{};
  (void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) * 1e9 + static_cast<double>(now.tv_nsec);
}

int run(const Options& options) {
  const Hosting hosting{.remember = options.remember,
                        .durable = options.path.starts_with("durable"),
                        .worker = options.path.ends_with("worker")};
  Cluster cluster(options.path != "any", options.entities, 40, hosting);
  measured(cluster, options.path, 2 * options.window, options.window);
  const double before = cpu_ns();
  measured(cluster, options.path, options.asks, options.window);
  std::printf("%s window %llu: %.0f ns per ask\n", options.path.c_str(),
              static_cast<unsigned long long>(options.window),
              (cpu_ns() - before) / static_cast<double>(options.asks));
  return 0;
}

}  // namespace
}  // namespace shardbus::bench

int main(int count, char** words) {
  shardbus::bench::Options options;
  CLI::App app{"Asks through the planes of three nodes and a client, joined in memory."};
  app.add_option("--path", options.path,
                 "smart: client to owner; any: through the first node; "
                 "local: inside one node; durable, worker, durable-worker: as smart, "
                 "with a store, a worker or both")
      ->check(CLI::IsMember({"smart", "any", "local", "durable", "worker", "durable-worker"}))
      ->capture_default_str();
  app.add_option("--asks", options.asks, "How many.")->capture_default_str();
  app.add_option("--window", options.window, "How many at a time.")->capture_default_str();
  app.add_option("--entities", options.entities, "How many take turns.")->capture_default_str();
  app.add_flag("--remember", options.remember, "Remember the entities, write-behind.");
  CLI11_PARSE(app, count, words);
  return shardbus::bench::run(options);
}

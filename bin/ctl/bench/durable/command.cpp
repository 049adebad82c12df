// `shardbusctl bench durable`: durable counters beside one transaction per write.
#include <CLI/CLI.hpp>
#include <cmath>
#include <nlohmann/json.hpp>
#include <thread>

#include "ctl/bench/bench.hpp"
#include "ctl/bench/daemons.hpp"
#include "ctl/bench/durable/audit.hpp"
#include "ctl/bench/durable/database.hpp"
#include "ctl/bench/durable/interrupt.hpp"
#include "ctl/bench/figures.hpp"
#include "ctl/operate.hpp"
#include "ctl/store/reader.hpp"

namespace shardbusctl::bench {
namespace {

struct DurableOptions {
  std::string url;
  std::string persistence = "state";
  std::uint32_t nodes = 0;  // 0: as suits the store
  std::uint32_t entities = 1000;
  std::uint32_t in_flight = 1024;
  std::uint32_t max_active = 0;
  double seconds = 6;
  bool operation_ids = false;
  bool hot_key = false;
  bool no_baseline = false;
  bool keep = false;
  bool enqueue = false;
  bool retry = false;

  [[nodiscard]] bool sqlite() const { return url.starts_with("sqlite:"); }
  // SQLite has one writer at a time.
  [[nodiscard]] BaselineShape baseline() const {
    return {entities, sqlite() ? 1 : std::min(in_flight, 32U), in_flight > 1};
  }
};

struct DurableRun {
  WriteTimes ours, baseline, enqueued, retried;
  std::chrono::duration<double> until_applied{};  // of the enqueued ones
  std::chrono::duration<double, std::micro> cpu{};
  std::uint64_t resident = 0, commits = 0, errors = 0;
  shardbus::Status first_error;
  CounterAudit audit;
  bool fsync = false;
};

std::unique_ptr<BenchDatabase> bench_database([[maybe_unused]] const std::string& url,
                                              [[maybe_unused]] const std::string& cluster) {
#ifdef SHARDBUS_WITH_POSTGRESQL
  if (url.starts_with("postgres")) return postgresql_bench_database(url, cluster);
#endif
#ifdef SHARDBUS_WITH_SQLITE
  if (url.starts_with("sqlite:")) return sqlite_bench_database(url, cluster);
#endif
  fail(Exit::usage, "--store: use sqlite:PATH or postgresql://..., in a build with that driver");
}

// Removes the run's data however it ends.
class DataRemoval {
 public:
  DataRemoval(BenchDatabase& database, std::string cluster, bool keep)
      : database_(database), cluster_(std::move(cluster)), keep_(keep) {}
  DataRemoval(const DataRemoval&) = delete;
  DataRemoval& operator=(const DataRemoval&) = delete;
  ~DataRemoval() {
    try {
      database_.remove_baseline();
      if (!keep_) database_.remove_cluster();
    } catch (const Failure& failure) {
      print_progress("the data of cluster " + cluster_ + " was not removed: " + failure.text);
    }
  }

 private:
  BenchDatabase& database_;
  std::string cluster_;
  bool keep_;
};

std::uint64_t counter_sum(const Daemons& daemons, const char* name) {
  std::uint64_t sum = 0;
  for (const std::string& address : daemons.addresses()) {
    const Globals globals{{address}};
    sum += Session(globals)
               .ask_node("", "status", nullptr)
               .at("counters")
               .value(name, std::uint64_t{0});
  }
  return sum;
}

// Ends with empty queues, so that their delivery does not slow the next turn.
void enqueue_turn(const DurableOptions& options, std::chrono::nanoseconds turn,
                  const Daemons& daemons, CounterLoad& load, DurableRun& run) {
  const auto began = WriteTimes::Clock::now();
  load.enqueue_for(turn, options.in_flight, run.enqueued);
  while (counter_sum(daemons, "enqueued_messages") > 0 && load.errors() == 0) {
    fail_if_interrupted();
    if (WriteTimes::Clock::now() > began + turn + std::chrono::minutes(5))
      fail(Exit::not_met, "the stored tells were not delivered within 5 minutes");
    std::this_thread::sleep_for(milliseconds(10));
  }
  run.until_applied += WriteTimes::Clock::now() - began;
}

// The two sides take turns, so that a change in the speed of the disk affects them alike.
DurableRun take_turns(const DurableOptions& options, BenchDatabase& database,
                      const Daemons& daemons, CounterLoad& load) {
  constexpr int kTurns = 3;
  constexpr milliseconds kSettling{1500};
  const std::chrono::nanoseconds turn(std::llround(options.seconds * 1e9 / kTurns));
  WriteTimes warm_up;
  load.write_each_once();
  load.write_for(turn / 4, options.in_flight, warm_up);
  fail_if_interrupted();
  if (!options.no_baseline) database.run_baseline(turn / 4, warm_up);
  if (DurableRun unused; options.enqueue)  // the first use spreads the queues over the nodes
    enqueue_turn(options, std::chrono::seconds(options.nodes > 1 ? 2 : 0) + turn / 4, daemons, load,
                 unused);
  DurableRun run;
  for (int i = 0; i < kTurns && load.errors() == 0; ++i) {
    if (options.retry) {
      // Ids are settled about a second later. That work must fall into the turn, and into no other.
      load.retry_for(kSettling, options.in_flight, warm_up);
      load.retry_for(turn, options.in_flight, run.retried);
      load.write_for(kSettling, options.in_flight, warm_up);
    }
    if (!options.no_baseline) database.run_baseline(turn, run.baseline);
    if (options.enqueue) enqueue_turn(options, turn, daemons, load, run);
    const std::uint64_t commits = counter_sum(daemons, "commits");
    const auto cpu = daemons.cpu_time();
    load.write_for(turn, options.in_flight, run.ours);
    fail_if_interrupted();
    run.cpu += daemons.cpu_time() - cpu;
    run.commits += counter_sum(daemons, "commits") - commits;
  }
  run.resident = daemons.resident_bytes();
  run.errors = load.errors();
  run.first_error = load.first_error();
  return run;
}

DurableRun measure_durable(const Globals& globals, const DurableOptions& options,
                           const std::string& cluster) {
  const auto database = bench_database(options.url, cluster);
  defer_interrupts();
  // Reports a wrong password or the like once, before any node starts.
  (void)open_store_or_fail(database->url(), cluster, shardbus::StoreAccess::read_write,
                           globals.timeout);
  const DataRemoval removal(*database, cluster, options.keep);
  if (!options.no_baseline) database->prepare_baseline(options.baseline());
  Daemons daemons(
      options.nodes,
      {"--store=" + database->url(), "--builtin-persistence=" + options.persistence,
       "--builtin-max-active=" + std::to_string(options.max_active), "--unix-sockets=false"},
      cluster);
  auto client = shardbus::Client::connect({.nodes = daemons.addresses(), .log = &log_errors});
  if (!client) fail(client.error());
  CounterLoad load(std::move(*client), options.entities, options.operation_ids);
  DurableRun run = take_turns(options, *database, daemons, load);
  daemons.kill();  // so that nothing is flushed at shutdown
  const auto store = open_store_or_fail(database->url(), cluster, shardbus::StoreAccess::read_only,
                                        std::chrono::seconds(30));
  run.audit = audit_counters(*store, load.accounts());
  run.fsync = database->syncs();
  return run;
}

Json durable_figures(const DurableOptions& options, const std::string& cluster,
                     const DurableRun& run) {
  const auto ratio = [](double a, double b) { return b > 0 ? Json(rounded(a / b, 100)) : Json(); };
  const auto of_baseline = [&](const Json& value) { return options.no_baseline ? Json() : value; };
  return {{"bench", "durable"},
          {"store", options.sqlite() ? "sqlite" : "postgresql"},
          {"cluster", cluster},
          {"fsync", run.fsync},
          {"persistence", options.persistence},
          {"operation_ids", options.operation_ids},
          {"nodes", options.nodes},
          {"entities", options.entities},
          {"max_active", options.max_active},
          {"in_flight", options.in_flight},
          {"writes", run.ours.latencies_ns.total()},
          {"writes_per_s", std::llround(run.ours.per_s())},
          {"p50_us", std::llround(run.ours.us(0.5))},
          {"p99_us", std::llround(run.ours.us(0.99))},
          {"writes_per_commit", ratio(run.ours.writes(), static_cast<double>(run.commits))},
          {"cpu_us_per_write", ratio(run.cpu.count(), run.ours.writes())},
          {"rss_mb", mb(run.resident)},
          {"baseline", of_baseline(options.baseline().fenced ? "fenced" : "bare")},
          {"baseline_connections", of_baseline(options.baseline().connections)},
          {"baseline_writes_per_s", of_baseline(std::llround(run.baseline.per_s()))},
          {"baseline_p50_us", of_baseline(std::llround(run.baseline.us(0.5)))},
          {"baseline_p99_us", of_baseline(std::llround(run.baseline.us(0.99)))},
          {"ratio_to_baseline", ratio(run.ours.per_s(), run.baseline.per_s())},
          {"p50_ratio_to_baseline", ratio(run.ours.us(0.5), run.baseline.us(0.5))},
          {"acknowledged", run.audit.acknowledged},
          {"stored", run.audit.stored},
          {"errors", run.errors},
          {"lost", run.audit.lost},
          {"duplicates", run.audit.duplicates}};
}

Json enqueue_figures(const DurableRun& run) {
  return {
      {"enqueues_per_s", std::llround(run.enqueued.per_s())},
      {"enqueue_p50_us", std::llround(run.enqueued.us(0.5))},
      {"enqueue_p99_us", std::llround(run.enqueued.us(0.99))},
      {"enqueues_applied_per_s", std::llround(run.enqueued.writes() / run.until_applied.count())},
      {"enqueue_ratio", rounded(run.enqueued.per_s() / run.ours.per_s(), 100)}};
}

void run_durable(const Globals& globals, DurableOptions options) {
  if (const auto valid = shardbus::check_store_url(options.url); !valid) fail(valid);
  if (std::isnan(options.seconds)) fail(Exit::usage, "--seconds: use a number from 0.1 to 3600");
  if (options.sqlite() && options.nodes > 1)
    fail(Exit::usage, "--nodes: SQLite serves one node; use PostgreSQL for more");
  if (options.nodes == 0) options.nodes = options.sqlite() ? 1 : 3;
  if (options.hot_key) options.entities = 1;
  std::random_device entropy;
  const std::string cluster = "bench_" + std::to_string(entropy()) + std::to_string(entropy());
  const DurableRun run = measure_durable(globals, options, cluster);
  Json figures = durable_figures(options, cluster, run);
  if (options.enqueue && run.errors == 0) figures.update(enqueue_figures(run));
  if (options.retry && run.errors == 0) {
    figures["retry_writes_per_s"] = std::llround(run.retried.per_s());
    figures["retry_ratio"] = rounded(run.retried.per_s() / run.ours.per_s(), 100);
  }
  print(globals, figures, &render_figures);
  if (run.audit.lost + run.audit.duplicates > 0)
    fail(Exit::not_met, "the stored totals differ from the acknowledged ones");
  if (run.errors > 0) fail(Exit::not_met, "writes failed, first with " + run.first_error.message());
}

}  // namespace

void add_durable(CLI::App& bench, const Globals& globals) {
  auto options = std::make_shared<DurableOptions>();
  CLI::App& command =
      add_command(bench, "durable", "Durable counters, beside one fenced transaction per write.");
  command
      .add_option("--store", options->url,
                  "postgresql://... or sqlite:PATH; its data is not touched.")
      ->type_name("URL")
      ->required();
  command.add_option("--persistence", options->persistence, "What is stored.")
      ->check(CLI::IsMember({"state", "events"}))
      ->capture_default_str();
  command.add_option("--nodes", options->nodes, "Brokers; default: 3, or 1 with SQLite.")
      ->check(CLI::Range(1U, 16U));
  command
      .add_option("--entities", options->entities, "Counters; all are stored before timing starts.")
      ->check(CLI::Range(1U, 100'000'000U))
      ->capture_default_str();
  command
      .add_option("--in-flight,--window", options->in_flight,
                  "Open writes; with 1, the baseline is a bare commit.")
      ->check(CLI::Range(1U, 50'000U))
      ->capture_default_str();
  command
      .add_option("--max-active", options->max_active, "Counters in memory per node; default: all.")
      ->check(CLI::Range(1U, 100'000'000U));
  command.add_option("--seconds", options->seconds, "Measured time of each side.")
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
  command.add_flag("--operation-ids", options->operation_ids)
      ->description("Give each write a random operation id.");
  command.add_flag("--hot-key", options->hot_key)
      ->description("Write to one counter only.")
      ->excludes("--entities");
  command.add_flag("--no-baseline", options->no_baseline)->description("Measure shardbus alone.");
  command.add_flag("--keep", options->keep)->description("Leave the counters in the store.");
  command.add_flag("--enqueue", options->enqueue)
      ->description("Also measure stored tells, beside the asks.");
  command.add_flag("--retry", options->retry)
      ->description("Also measure writes under a retry policy.")
      ->excludes("--operation-ids");
  command.callback([&globals, options, &command] {
    refuse_node(command);
    run_durable(globals, *options);
  });
}

}  // namespace shardbusctl::bench

// `shardbusctl bench io`: handlers that wait 1 ms, beside plain asyncio.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>
#include <memory>
#include <nlohmann/json.hpp>
#include <numeric>

#include "ctl/bench/bench.hpp"
#include "ctl/bench/figures.hpp"
#include "ctl/bench/io_load.hpp"
#include "ctl/bench/io_python.hpp"
#include "ctl/operate.hpp"
#include "ctl/render.hpp"

namespace shardbusctl::bench {
namespace {

struct IoOptions {
  IoLoad load;
  std::vector<std::uint32_t> shards{1, 4, 16, 64, 256};
  std::uint32_t rounds = 3;
  std::string python;
};

struct IoRow {
  std::string runtime;
  std::uint32_t shards = 0;
  bool batch = false;
  std::vector<double> rates{};
  std::uint64_t errors = 0;
  std::uint64_t out_of_order = 0;
};

// The baseline comes first, if there is one.
std::vector<IoRow> plan_io_rows(const IoOptions& options, const IoPython& python) {
  std::vector<IoRow> rows;
  if (!python.program().empty()) rows.push_back({"asyncio", 256});
  for (const bool batch : {false, true}) {
    for (const std::uint32_t shards : options.shards) rows.push_back({"cpp", shards, batch});
  }
  if (python.unavailable().empty()) rows.push_back({"python", std::ranges::max(options.shards)});
  return rows;
}

IoRound run_io_row(const IoRow& row, const IoLoad& load, const IoPython& python) {
  if (row.runtime == "asyncio") return python.baseline(load);
  if (row.runtime == "python") return python.through_broker(load, row.shards);
  const auto round = run_io_in_process(load, row.shards, row.batch);
  if (!round) fail(round.error());
  return *round;
}

// Each round runs all rows, so that a change in the machine's speed affects them alike.
void measure_io(const Globals& globals, const IoOptions& options, const IoPython& python,
                Json& out) {
  const std::string distribution = options.load.zipf ? "zipf" : "uniform";
  const std::vector<std::uint32_t> keys = io_keys(options.load);
  const std::uint64_t key_sum = std::accumulate(keys.begin(), keys.end(), std::uint64_t{0});
  std::vector<IoRow> rows = plan_io_rows(options, python);
  for (std::uint32_t i = 1; i <= options.rounds; ++i) {
    if (shows_progress(globals)) print_progress(distribution + " keys, round " + std::to_string(i));
    for (IoRow& row : rows) {
      const IoRound round = run_io_row(row, options.load, python);
      if (round.key_sum != key_sum) fail(Exit::not_met, row.runtime + " ran a different workload");
      row.rates.push_back(options.load.messages / round.seconds);
      row.errors += round.errors;
      row.out_of_order += round.out_of_order;
    }
  }
  for (const IoRow& row : rows) {
    const double rate = median(row.rates);
    const double ratio = rounded(rate / median(rows.front().rates), 100);
    out.push_back({{"runtime", row.runtime},
                   {"distribution", distribution},
                   {"shards", row.shards},
                   {"batch", row.batch},
                   {"messages_per_s", std::llround(rate)},
                   {"ratio_to_baseline", python.program().empty() ? Json() : Json(ratio)},
                   {"errors", row.errors},
                   {"out_of_order", row.out_of_order}});
  }
}

void run_io(const Globals& globals, IoOptions options) {
  const IoPython python(options.python);
  Json rows = Json::array();
  for (const bool zipf : {false, true}) {
    options.load.zipf = zipf;
    measure_io(globals, options, python, rows);
  }
  const auto or_null = [](const std::string& text) { return text.empty() ? Json() : Json(text); };
  const Json result = {{"bench", "io"},
                       {"messages", options.load.messages},
                       {"keys", options.load.keys},
                       {"io_ms", 1},
                       {"zipf_exponent", 1.1},
                       {"zipf_hottest_key_messages", std::ranges::count(io_keys(options.load), 0U)},
                       {"rounds", options.rounds},
                       {"python", or_null(python.program())},
                       {"python_unavailable", or_null(python.unavailable())},
                       {"rows", rows}};
  print(globals, result, [&](const Json&) {
    return render_records(rows) + (python.unavailable().empty() ? "" : python.unavailable() + "\n");
  });
  for (const Json& row : rows) {
    if (row["errors"] != 0 || row["out_of_order"] != 0)
      fail(Exit::not_met, "messages failed or were handled out of order: " + row.dump());
  }
}

}  // namespace

void add_io(CLI::App& bench, const Globals& globals) {
  auto options = std::make_shared<IoOptions>();
  CLI::App& command = add_command(
      bench, "io", "Handlers that await 1 ms of I/O, in C++ and Python, beside plain asyncio.");
  // All messages are sent at once, so they must fit a caller's queue.
  command.add_option("--messages", options->load.messages, "Messages per row and round.")
      ->check(CLI::Range(1U, 50'000U))
      ->capture_default_str();
  command.add_option("--keys", options->load.keys, "Entities.")
      ->check(CLI::Range(1U, 50'000U))
      ->capture_default_str();
  command.add_option("--shards", options->shards, "Shard counts, separated by commas.")
      ->delimiter(',')
      ->check(CLI::Range(1U, 65'536U))
      ->capture_default_str();
  command.add_option("--rounds", options->rounds, "Rounds; rates are medians.")
      ->check(CLI::Range(1U, 100U))
      ->capture_default_str();
  command.add_option("--python", options->python, "Python interpreter; default: python3 in PATH.");
  command.callback([&globals, options, &command] {
    refuse_node(command);
    run_io(globals, *options);
  });
}

}  // namespace shardbusctl::bench

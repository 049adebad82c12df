// `shardbusctl bench curve`: the CPU per ask with keys, against plain TCP in the same run.
#include <CLI/CLI.hpp>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <system_error>
#include <vector>

#include "ctl/bench/bench.hpp"
#include "ctl/bench/driver.hpp"
#include "ctl/key_files.hpp"

namespace shardbusctl::bench {
namespace {

// A private folder that is removed with its content.
class KeyFolder {
 public:
  KeyFolder() : path_(std::filesystem::temp_directory_path() / "shardbus-bench-XXXXXX") {
    if (::mkdtemp(path_.data()) == nullptr)
      fail(Exit::failed, path_ + " cannot be created: " + std::generic_category().message(errno));
  }
  ~KeyFolder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  KeyFolder(const KeyFolder&) = delete;
  KeyFolder& operator=(const KeyFolder&) = delete;

  [[nodiscard]] const std::string& path() const { return path_; }

 private:
  std::string path_;
};

// The keys exist only until all connections do, so an interrupted measurement leaves none behind.
std::unique_ptr<Driver> start_with_keys(const Globals& globals, ThroughputOptions& options) {
  const KeyFolder folder;
  options.keys = create_cluster_keys(folder.path());
  return std::make_unique<Driver>(globals, options);
}

void add_side(const std::string& prefix, const std::vector<Round>& rounds, Json& json) {
  Json figures;
  add_figures(rounds, "ask", figures);
  for (const char* name : {"asks_per_s", "cpu_us_per_ask", "p50_us", "p99_us"})
    json[prefix + name] = figures[name];
}

void compare_with_plain(const Globals& globals, const ThroughputOptions& options) {
  ThroughputOptions keyed_options = options;
  Driver plain(globals, options);
  const std::unique_ptr<Driver> keyed = start_with_keys(globals, keyed_options);
  Tally tally;
  std::vector<Round> plain_rounds, keyed_rounds;
  std::vector<double> ratios;
  const auto measure = [&](Driver& driver, std::vector<Round>& rounds) {
    rounds.push_back({driver.measure(options.asks), {}});
    tally.add(rounds.back().ours.tally);
  };
  while (ratios.size() < options.rounds && tally.clean()) {
    // The order alternates, so that a drift in the machine's speed favours neither side.
    const bool plain_first = ratios.size() % 2 == 0;
    if (plain_first) measure(plain, plain_rounds);
    measure(*keyed, keyed_rounds);
    if (!plain_first) measure(plain, plain_rounds);
    ratios.push_back(static_cast<double>(keyed_rounds.back().ours.cpu.count()) /
                     static_cast<double>(plain_rounds.back().ours.cpu.count()));
  }
  Json json = {{"bench", "curve"}};
  plain.describe(json);
  json["window"] = options.window;
  json["rounds"] = ratios.size();
  add_counts(tally, json);
  add_side("plain_", plain_rounds, json);
  add_side("curve_", keyed_rounds, json);
  add_ratio("cpu_ratio", ratios, json);
  plain.stop();
  keyed->stop();
  print_checked(globals, json, tally);
}

}  // namespace

void add_curve(CLI::App& bench, const Globals& globals) {
  auto options = std::make_shared<ThroughputOptions>();
  options->layout = "processes";
  options->transport = "tcp";
  options->asks = 500'000;
  options->rounds = 7;
  CLI::App* command =
      bench.add_subcommand("curve", "CPU per ask with CURVE and access rules, against plain TCP.");
  command->fallthrough();
  const auto add = [command](const char* name, auto& value, const char* help, int min, int max) {
    command->add_option(name, value, help)->check(CLI::Range(min, max))->capture_default_str();
  };
  add("--nodes", options->nodes, "Nodes of each of the two clusters.", 1, 64);
  add("--asks", options->asks, "Asks per round and cluster.", 1, 1 << 30);
  add("--rounds", options->rounds, "Figures are medians.", 1, 1000);
  add("--window", options->window, "Asks in flight.", 1, 1'000'000);
  add("--payload", options->payload, "Bytes per ask and reply.", sizeof(Stamp), 16'384);
  command->add_option("--route", options->route, "Straight to the owner, or through one node.")
      ->check(CLI::IsMember({"smart", "any"}))
      ->capture_default_str();
  command->callback([&globals, options, command] {
    refuse_node(*command);
    compare_with_plain(globals, *options);
  });
}

}  // namespace shardbusctl::bench

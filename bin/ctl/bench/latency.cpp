// `shardbusctl bench latency`: open loop. Asks are sent at a given rate, whatever becomes of those
// before, and the time of each counts from when it was due: so what one slow answer holds up is
// counted, too.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "ctl/bench/bench.hpp"
#include "ctl/bench/driver.hpp"
#include "ctl/bench/neighbours.hpp"

namespace shardbusctl::bench {
namespace {

struct LatencyArguments {
  ThroughputOptions cluster;
  double rate = 0;  // 0: half of the capacity
  std::string spacing = "poisson";
  double seconds = 5;

  [[nodiscard]] Pace pace(double of_all) const { return {of_all, spacing == "poisson"}; }
};

// Asks per second with the window always full, over a second or so.
double measure_capacity(Driver& driver, std::size_t payload) {
  constexpr std::uint64_t kTrial = 50'000, kTrialBytes = 256 << 20;
  const auto rate_of = [&](std::uint64_t asks) {
    const Measured measured = driver.measure(asks);
    if (!measured.tally.clean())
      fail(Exit::not_met, "the closed loop failed its checks: " + measured.tally.first_error);
    return static_cast<double>(asks) * 1e9 / static_cast<double>(measured.wall.count());
  };
  return rate_of(
      static_cast<std::uint64_t>(std::ceil(rate_of(std::min(kTrial, kTrialBytes / payload)))));
}

// How late asks left, which is part of their time: this program's doing, and the machine's.
double late_p99_us(const std::vector<Round>& rounds) {
  std::vector<double> values;
  values.reserve(rounds.size());
  for (const Round& round : rounds)
    values.push_back(static_cast<double>(round.ours.tally.late_ns.quantile(0.99)) / 1e3);
  return rounded(median(std::move(values)), 10);
}

// With what is wrong with the figures, if something is.
std::string render(const Json& result) {
  std::string text = render_figures(result);
  if (const auto left = result["not_sent"].get<std::uint64_t>();
      left > 0 && result["errors"] == 0) {
    text += "\n--rate is too high: " + std::to_string(left) + " asks had not left in time\n";
  } else if (result["late_p99_us"].get<double>() > result["p99_us"].get<double>() / 2) {
    text +=
        "\nAsks left late, and that is most of p99_us: it tells of this program, not of the "
        "cluster. Take a lower --rate.\n";
  }
  return text;
}

Json run(Driver& driver, const LatencyArguments& arguments, Tally& tally) {
  double rate = arguments.rate;
  std::optional<double> capacity;
  if (rate == 0) {
    capacity = measure_capacity(driver, arguments.cluster.payload);
    rate = *capacity / 2;
    driver.pace(arguments.pace(rate));
  }
  const auto asks = static_cast<std::uint64_t>(std::ceil(rate * arguments.seconds));
  std::vector<Round> alone;
  std::vector<Round> busy;
  while (alone.size() < arguments.cluster.rounds && tally.clean()) {
    alone.push_back({driver.measure(asks), {}});
    tally.add(alone.back().ours.tally);
    if (arguments.cluster.busy == 0) continue;
    const Neighbours neighbours(arguments.cluster.busy);
    busy.push_back({driver.measure(asks), {}});
    tally.add(busy.back().ours.tally);
  }
  Json json = {{"bench", "latency"}};
  driver.describe(json);
  json["rounds"] = alone.size();
  json["spacing"] = arguments.spacing;
  if (capacity) json["capacity_per_s"] = std::round(*capacity);
  json["rate"] = std::round(rate);
  add_counts(tally, json);
  json["not_sent"] = asks * (alone.size() + busy.size()) - tally.asks;
  add_figures(alone, "ask", json);
  json["late_p99_us"] = late_p99_us(alone);
  if (!busy.empty()) add_busy(alone, busy, json);
  return json;
}

}  // namespace

void add_latency(CLI::App& bench, const Globals& globals) {
  auto arguments = std::make_shared<LatencyArguments>();
  CLI::App* command = bench.add_subcommand(
      "latency", "Asks at a given rate; the time of each counts from when it was due.");
  command->fallthrough();
  add_cluster_options(*command, arguments->cluster);
  command->add_option("--rate", arguments->rate, "Asks per second, of all senders.")
      ->check(CLI::Range(1.0, 1e8))
      ->default_str("half of what the cluster answers in a closed loop");
  command
      ->add_option(
          "--spacing", arguments->spacing,
          "Time between two asks: always the same, or as if many callers were on their own.")
      ->check(CLI::IsMember({"poisson", "fixed"}))
      ->capture_default_str();
  command->add_option("--seconds", arguments->seconds, "How long a round takes.")
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
  command->add_option("--rounds", arguments->cluster.rounds, "Figures are medians.")
      ->check(CLI::Range(1U, 1000U))
      ->capture_default_str();
  command->callback([&globals, arguments, command] {
    settle(*command, arguments->cluster);
    arguments->cluster.fewer = "--rate";
    std::optional<Pace> pace;
    if (arguments->rate > 0) pace = arguments->pace(arguments->rate);
    Driver driver(globals, arguments->cluster, pace);
    Tally tally;
    const Json json = run(driver, *arguments, tally);
    driver.stop();
    print_checked(globals, json, tally, &render);
  });
}

}  // namespace shardbusctl::bench

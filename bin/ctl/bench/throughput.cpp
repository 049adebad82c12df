// `shardbusctl bench throughput`: closed loop, a fixed number of messages in flight per sender.
#include <CLI/CLI.hpp>
#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "ctl/bench/bench.hpp"
#include "ctl/bench/driver.hpp"
#include "ctl/bench/figures.hpp"
#include "ctl/bench/floor.hpp"
#include "ctl/bench/neighbours.hpp"
#include "ctl/bench/throughput_options.hpp"

namespace shardbusctl::bench {
namespace {

Json to_json(const std::vector<Round>& rounds, const Tally& tally, const ThroughputOptions& options,
             const Driver& driver) {
  Json json = {{"bench", "throughput"}};
  driver.describe(json);
  json["blocking"] = options.blocking;
  json["window"] = options.window;
  json["rounds"] = rounds.size();
  add_counts(tally, json);
  if (options.tells) {
    json["tells"] = tally.tells;
    json["lost"] = tally.lost;
  }
  add_figures(rounds, options.tells ? "tell" : "ask", json);
  if (options.floor) add_floor(rounds, json);
  return json;
}

void run(const Globals& globals, const ThroughputOptions& options) {
  Driver driver(globals, options);
  Tally tally;
  std::vector<Round> alone;
  std::vector<Round> busy;
  const auto measure = [&] {
    Measured measured = driver.measure(options.asks);
    tally.add(measured.tally);
    return measured;
  };
  while (alone.size() < options.rounds && tally.clean()) {
    Round round;
    if (options.floor) {
      round.floor = measure_floor(options.nodes, options.asks,
                                  std::uint64_t{options.window} * driver.senders(), options.payload,
                                  options.transport == "unix");
    }
    round.ours = measure();
    alone.push_back(std::move(round));
    if (options.busy == 0) continue;
    const Neighbours neighbours(options.busy);
    busy.push_back({measure(), {}});
  }
  Json json = to_json(alone, tally, options, driver);
  if (!busy.empty()) add_busy(alone, busy, json);
  driver.stop();
  print_checked(globals, json, tally);
}

}  // namespace

void add_throughput(CLI::App& bench, const Globals& globals) {
  auto options = std::make_shared<ThroughputOptions>();
  CLI::App* command = bench.add_subcommand(
      "throughput", "Messages as fast as they are answered, a fixed number of them in flight.");
  command->fallthrough();
  add_throughput_options(*command, *options);
  command->callback([&globals, options, command] {
    settle(*command, *options);
    run(globals, *options);
  });
}

}  // namespace shardbusctl::bench

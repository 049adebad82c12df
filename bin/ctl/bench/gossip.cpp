// `shardbusctl bench gossip`: what nodes tell each other when there is nothing new, and under load.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "ctl/bench/bench.hpp"
#include "ctl/bench/driver.hpp"
#include "ctl/bench/progress.hpp"
#include "os/tcp_traffic.hpp"

namespace shardbusctl::bench {
namespace {

using shardbus::os::TcpTraffic;

// The gossip of all nodes of a cluster on this machine.
class Gossip {
 public:
  explicit Gossip(const Cluster& cluster) {
    for (const std::string& address : cluster.addresses()) {
      const Globals globals{{address}};
      const Json status = Session(globals).ask_node("", "status", nullptr);
      const auto gossip = status.at("gossip").get<std::string>();
      ports_.push_back(
          static_cast<std::uint16_t>(std::stoul(gossip.substr(gossip.rfind(':') + 1))));
    }
  }

  // What each node publishes per second while `what` runs.
  template <class What>
  void measure(const std::string& prefix, Json& json, What what) const {
    const TcpTraffic before = published();
    const auto begin = steady_clock::now();
    what();
    const TcpTraffic after = published();
    const double seconds = std::chrono::duration<double>(steady_clock::now() - begin).count();
    const auto rate = [&](std::uint64_t count) {
      return rounded(static_cast<double>(count) / seconds / static_cast<double>(ports_.size()), 10);
    };
    json[prefix + "_bytes_per_s"] = rate(after.bytes - before.bytes);
    json[prefix + "_messages_per_s"] = rate(after.packets - before.packets);
  }

 private:
  [[nodiscard]] TcpTraffic published() const {
    TcpTraffic sum;
    const auto all = shardbus::os::sent_by_port();
    for (const std::uint16_t port : ports_) {
      const auto found = all.find(port);
      if (found == all.end()) fail(Exit::not_met, "nobody listens to the gossip of a node");
      sum.bytes += found->second.bytes;
      sum.packets += found->second.packets;
    }
    return sum;
  }

  std::vector<std::uint16_t> ports_;
};

void run(const Globals& globals, const ThroughputOptions& options, double seconds) {
  constexpr std::uint64_t kTrial = 100'000;
  Driver driver(globals, options);
  const Gossip gossip(driver.cluster());
  Json json = {{"bench", "gossip"}, {"nodes", options.nodes}, {"seconds", seconds}};
  gossip.measure("idle", json, [&] { sleep(globals, seconds); });
  const double trial_ns = static_cast<double>(driver.measure(kTrial).wall.count());
  const auto asks = static_cast<std::uint64_t>(seconds * 1e9 / trial_ns * kTrial);
  Round round;
  gossip.measure("loaded", json,
                 [&] { round.ours = driver.measure(std::max<std::uint64_t>(asks, 1)); });
  driver.stop();
  add_counts(round.ours.tally, json);
  add_figures({round}, "ask", json);
  print_checked(globals, json, round.ours.tally);
}

}  // namespace

void add_gossip(CLI::App& bench, const Globals& globals) {
  struct Arguments {
    ThroughputOptions options;
    double seconds = 5;
  };
  auto arguments = std::make_shared<Arguments>();
  arguments->options.layout = "processes";
  CLI::App* command = bench.add_subcommand(
      "gossip", "What shardbusd processes tell each other per second, idle and under load.");
  command->fallthrough();
  command->add_option("--nodes", arguments->options.nodes, "Nodes to start.")
      ->check(CLI::Range(2U, 64U))
      ->capture_default_str();
  command->add_option("--seconds", arguments->seconds, "How long each half takes.")
      ->check(CLI::Range(0.1, 3600.0))
      ->capture_default_str();
  command->callback([&globals, arguments, command] {
    refuse_node(*command);
    run(globals, arguments->options, arguments->seconds);
  });
}

}  // namespace shardbusctl::bench

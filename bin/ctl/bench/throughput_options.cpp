#include "ctl/bench/throughput_options.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cmath>

#include "ctl/bench/bench.hpp"

namespace shardbusctl::bench {
namespace {

constexpr std::uint32_t kFloorRounds = 5;
constexpr std::size_t kPayloadMax = 1'044'480;  // of any message, as the protocol says
// Of a sender, unless it is told otherwise: links and mailboxes are bounded in bytes, too.
constexpr std::size_t kBytesInFlight = 16 << 20;
constexpr std::uint32_t kTellsInFlight = 8192;  // more than asks, as nobody answers them

// The exponent that a word for the skew stands for.
std::string name_skew(std::string& word) {
  if (word == "uniform") word = "0";
  if (word == "zipf") word = "1";
  return "";
}

bool given(const CLI::App& command, const std::string& name) {
  const CLI::Option* option = command.get_option_no_throw(name);
  return option != nullptr && option->count() > 0;
}

void refuse_if_given(const CLI::App& command, std::initializer_list<const char*> names,
                     const std::string& why) {
  for (const char* name : names) {
    if (given(command, name)) fail(Exit::usage, std::string(name) + ": " + why);
  }
}

void settle_layout(const CLI::App& command, ThroughputOptions& options) {
  if (names_a_node(command)) {
    refuse_if_given(command,
                    {"--layout", "--nodes", "--workers", "--shards", "--senders", "--transport"},
                    "the cluster of --node runs already; leave one of the two out");
    options.layout = "running";
  }
  if (options.layout == "local") {
    refuse_if_given(command, {"--nodes", "--senders", "--transport"},
                    "with --layout local there is one node");
    options.nodes = 1;
  }
  if (options.layout == "processes") {
    refuse_if_given(command, {"--senders"}, "with --layout processes there is one client");
    refuse_if_given(command, {"--shards"}, "the built-in types of shardbusd have 256");
  }
  if (options.transport.empty() && options.layout != "running" && options.layout != "local") {
    options.transport = options.layout == "processes" && !options.floor ? "unix" : "tcp";
  }
  if (std::isnan(options.skew)) fail(Exit::usage, "--skew: not a number");
  if (options.in_process())
    refuse_if_given(command, {"--clients"},
                    "with --layout " + options.layout + " the nodes send; take --layout processes");
}

// Each reply is checked against the exact count, so there is one sender and all counters are new.
void settle_counting(const CLI::App& command, const ThroughputOptions& options) {
  if (options.layout != "processes") fail(Exit::usage, "--handler count needs --layout processes");
  refuse_if_given(command, {"--clients", "--threads"}, "--handler count has one sender");
  refuse_if_given(command, {"--floor"}, "bare ZeroMQ only echoes; leave --handler count out");
}

// Bare ZeroMQ sends asks from one process to others on this machine, and that is all it does.
void settle_floor(ThroughputOptions& options) {
  std::string none;
  if (options.tells) none = "for tells";
  if (options.layout == "local") none = "for asks that never leave their process";
  if (options.layout == "running") none = "for nodes that it did not start: they may be elsewhere";
  if (!none.empty()) fail(Exit::usage, "--floor: there is no floor " + none);
}

}  // namespace

void add_cluster_options(CLI::App& command, ThroughputOptions& options) {
  command.add_option("--nodes", options.nodes, "Nodes to start.")
      ->check(CLI::Range(1U, 64U))
      ->capture_default_str();
  command
      .add_option("--layout", options.layout,
                  "inprocess: nodes in this process, a sender on each; processes: shardbusd "
                  "processes and one client; local: one node, and its sender in the same process. "
                  "With --node: that cluster, which runs already, and one client.")
      ->check(CLI::IsMember({"inprocess", "processes", "local"}))
      ->capture_default_str();
  command
      .add_option("--route", options.route,
                  "Of a client: straight to the owner, or through any one node. Nodes know owners.")
      ->check(CLI::IsMember({"smart", "any"}))
      ->capture_default_str();
  command
      .add_option("--transport", options.transport,
                  "Sockets between clients and nodes; --floor uses the same.")
      ->check(CLI::IsMember({"tcp", "unix"}))
      ->default_str("tcp, or unix with --layout processes and no --floor");
  command
      .add_option("--senders", options.senders,
                  "With --layout inprocess: a sender on one node, or on all.")
      ->check(CLI::IsMember({"one", "all"}))
      ->capture_default_str();
  command
      .add_option("--clients", options.clients,
                  "With --layout processes or --node: clients in this process, a sender on each.")
      ->check(CLI::Range(1U, 10'000U))
      ->capture_default_str();
  command.add_option("--entities", options.entities, "Entities, drawn at random.")
      ->check(CLI::Range(1U, 10'000'000U))
      ->capture_default_str();
  command
      .add_option(
          "--skew", options.skew,
          "How much more the first entities get: uniform (nothing), zipf, or the exponent of "
          "Zipf's law, which is 1 with zipf.")
      ->transform(CLI::Validator(name_skew, "uniform, zipf or"))
      ->check(CLI::Range(0.0, 10.0))
      ->default_str("uniform");
  command.add_option("--payload", options.payload, "Bytes per message and reply.")
      ->check(CLI::Range(sizeof(Stamp), kPayloadMax))
      ->capture_default_str();
  command.add_option("--workers", options.workers, "Handler threads per node.")
      ->check(CLI::Range(0U, 256U))
      ->capture_default_str();
  command.add_option("--shards", options.shards, "Of the entity type, in this process.")
      ->check(CLI::Range(1U, 65'536U))
      ->capture_default_str();
  command
      .add_option("--busy", options.busy,
                  "After each round another one beside so many processes that burn a core each.")
      ->check(CLI::Range(0U, 1024U))
      ->capture_default_str();
}

void add_throughput_options(CLI::App& command, ThroughputOptions& options) {
  add_cluster_options(command, options);
  command.add_option("--asks", options.asks, "Asks in all, or tells.")
      ->check(CLI::Range(1U, 1U << 30))
      ->capture_default_str();
  CLI::Option* window =
      command.add_option("--window", options.window, "Messages in flight per sender.")
          ->check(CLI::Range(1U, 1'000'000U))
          ->default_str("1024, with --tells 8192, or 16 MiB of large ones");
  CLI::Option* tells = command.add_flag(
      "--tells", options.tells,
      "Tells instead of asks; an ask now and then keeps them within the window, and at the end "
      "each entity has to have got all of its own.");
  CLI::Option* blocking = command.add_flag("--blocking", options.blocking,
                                           "Asks that wait for their reply, instead of callbacks.");
  blocking->excludes(tells)->excludes(window)->excludes(command.get_option("--clients"));
  command.add_option("--threads", options.threads, "With --blocking: threads that ask.")
      ->check(CLI::Range(1U, 4096U))
      ->needs(blocking)
      ->capture_default_str();
  command.add_option("--rounds", options.rounds, "Runs of --asks; figures are medians.")
      ->check(CLI::Range(1U, 1000U))
      ->default_str("1, or 5 with --floor");
  command
      .add_option(
          "--handler", options.handler,
          "echo: entities return the payload; count: they add 1 to a counter and return it.")
      ->check(CLI::IsMember({"echo", "count"}))
      ->capture_default_str();
  command.add_flag("--floor", options.floor,
                   "Before each round bare ZeroMQ does the same: figures also as ratios to it.");
}

void settle(const CLI::App& command, ThroughputOptions& options) {
  settle_layout(command, options);
  if (options.handler == "count") settle_counting(command, options);
  if (!given(command, "--window")) {
    if (options.tells) options.window = kTellsInFlight;
    options.window = static_cast<std::uint32_t>(
        std::min<std::size_t>(options.window, kBytesInFlight / options.payload));
  }
  if (options.blocking) {
    options.window = 1;
    options.fewer = "--threads";
  }
  if (!options.floor) return;
  settle_floor(options);
  if (!given(command, "--rounds")) options.rounds = kFloorRounds;
}

}  // namespace shardbusctl::bench

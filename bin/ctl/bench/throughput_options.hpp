// What `shardbusctl bench throughput` can be told.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "ctl/bench/sender.hpp"
#include "ctl/cli_fwd.hpp"
#include "ctl/key_files.hpp"

namespace shardbusctl::bench {

struct ThroughputOptions {
  std::uint32_t nodes = 3;
  std::uint64_t asks = 1'000'000;  // or tells
  std::uint32_t entities = 1000;
  double skew = 0;
  std::uint32_t window = 1024;  // settle() takes fewer of large ones
  // inprocess, processes or local; running: the cluster of --node.
  std::string layout = "inprocess";
  std::string route = "smart";
  std::string transport;  // tcp or unix; settle() fills it in for a cluster that is started here
  std::string handler = "echo";
  std::string senders = "all";
  std::uint32_t clients = 1;
  std::size_t payload = 40;
  std::uint32_t workers = 0;
  std::uint32_t shards = 256;
  bool tells = false;
  bool blocking = false;
  std::uint32_t threads = 1;
  std::uint32_t rounds = 1;
  std::uint32_t busy = 0;
  bool floor = false;
  std::optional<ClusterKeys> keys;  // for the layout processes
  // The option that puts fewer messages in flight, for who has too many.
  const char* fewer = "--window";

  [[nodiscard]] bool in_process() const { return layout == "inprocess" || layout == "local"; }
};

// Options that say which cluster is driven, and how; other benchmarks share them.
void add_cluster_options(CLI::App& command, ThroughputOptions& options);
void add_throughput_options(CLI::App& command, ThroughputOptions& options);
// Once all are parsed: sets what follows from others. What does not go together ends the command,
// and says why.
void settle(const CLI::App& command, ThroughputOptions& options);

}  // namespace shardbusctl::bench

// `shardbusctl bench ...`: measurements that check themselves.
#pragma once

#include <shardbus/options.hpp>
#include <string>
#include <string_view>

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"

namespace shardbusctl::bench {

// Each benchmark is a command below "bench".
void add_bench(CLI::App& app, const Globals& globals);
void add_throughput(CLI::App& bench, const Globals& globals);
void add_latency(CLI::App& bench, const Globals& globals);
void add_curve(CLI::App& bench, const Globals& globals);
void add_io(CLI::App& bench, const Globals& globals);
void add_durable(CLI::App& bench, const Globals& globals);
void add_memory(CLI::App& bench, const Globals& globals);
void add_gossip(CLI::App& bench, const Globals& globals);
void add_handoff(CLI::App& bench, const Globals& globals);
void add_failover(CLI::App& bench, const Globals& globals);
void add_hotkey(CLI::App& bench, const Globals& globals);
// Hidden: a busy neighbour.
void add_busy_process(CLI::App& bench);

// Whether --node stands on the command line. SHARDBUS_NODE does not count: it is there for other
// commands, and whoever forgot it would put a cluster in use under load.
bool names_a_node(const CLI::App& command);
// For benchmarks that need a cluster of their own: with --node the command ends.
void refuse_node(const CLI::App& command);

// A figure per row, in the order of the object.
std::string render_figures(const Json& result);
// A log sink for nodes in this process: only what makes the figures worthless, as nodes that stop
// one after the other warn of each other.
void log_errors(shardbus::LogLevel level, std::string_view event, std::string_view text);

}  // namespace shardbusctl::bench

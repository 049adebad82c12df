#include "ctl/bench/bench.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "ctl/bench/frozen_clients.hpp"
#include "ctl/render.hpp"

namespace shardbusctl::bench {

void add_bench(CLI::App& app, const Globals& globals) {
  CLI::App* bench = app.add_subcommand(
      "bench", "Measure a cluster: one that it starts itself, or the one of --node.");
  bench->fallthrough();
  bench->require_subcommand(1);
  add_throughput(*bench, globals);
  add_latency(*bench, globals);
  add_curve(*bench, globals);
  add_io(*bench, globals);
  add_durable(*bench, globals);
  add_memory(*bench, globals);
  add_gossip(*bench, globals);
  add_handoff(*bench, globals);
  add_failover(*bench, globals);
  add_hotkey(*bench, globals);
  add_frozen_client(*bench, globals);
  add_busy_process(*bench);
  for (CLI::App* command :
       {bench, bench->get_subcommand("throughput"), bench->get_subcommand("latency")}) {
    command->footer(
        "SHARDBUS_NODE does not count here: only --node on the command line lets a benchmark "
        "loose\n"
        "on a cluster that runs already.");
  }
}

bool names_a_node(const CLI::App& command) {
  const CLI::App* program = &command;
  while (program->get_parent() != nullptr) program = program->get_parent();
  return std::ranges::any_of(program->parse_order(),
                             [](const CLI::Option* option) { return option->check_lname("node"); });
}

void refuse_node(const CLI::App& command) {
  if (names_a_node(command)) {
    fail(Exit::usage, "--node: bench " + command.get_name() +
                          " measures a cluster that it starts itself; leave --node out");
  }
}

std::string render_figures(const Json& result) {
  std::vector<std::vector<std::string>> rows{{"FIGURE", "VALUE"}};
  for (const auto& [name, value] : result.items()) rows.push_back({name, cell(value)});
  return table(rows);
}

void log_errors(shardbus::LogLevel level, std::string_view event, std::string_view text) {
  if (level < shardbus::LogLevel::error) return;
  print_progress("shardbus error " + std::string(event) + " " + std::string(text));
}

}  // namespace shardbusctl::bench

#include "ctl/bench/neighbours.hpp"

#include <CLI/CLI.hpp>
#include <atomic>
#include <chrono>
#include <cstdio>

#include "ctl/bench/bench.hpp"

namespace shardbusctl::bench {

Neighbours::Neighbours(std::uint32_t count) {
  constexpr std::chrono::seconds kNeighbourPatience{20};
  const std::string program = shardbus_tools::beside_this_program("shardbusctl");
  for (std::uint32_t i = 0; i < count; ++i)
    processes_.emplace_back(std::vector<std::string>{program, "bench", "busy"});
  for (shardbus_tools::Process& process : processes_) {
    if (process.read_line(std::chrono::steady_clock::now() + kNeighbourPatience) != "busy")
      fail(Exit::failed, "a busy neighbour did not start");
  }
}

void add_busy_process(CLI::App& bench) {
  CLI::App* command = bench.add_subcommand("busy", "");
  command->group("");
  command->callback([] {
    std::puts("busy");
    std::fflush(stdout);
    std::atomic<std::uint64_t> turns{0};  // so that the compiler keeps the loop
    while (true) turns.fetch_add(1, std::memory_order_relaxed);
  });
}

}  // namespace shardbusctl::bench

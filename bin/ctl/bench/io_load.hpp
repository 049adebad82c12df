// The workload of `bench io`, and its run on C++ entities.
#pragma once

#include <cstdint>
#include <shardbus/status.hpp>
#include <vector>

namespace shardbusctl::bench {

struct IoLoad {
  std::uint32_t messages = 10'000;
  std::uint32_t keys = 1000;
  bool zipf = false;
};

struct IoRound {
  double seconds = 0;
  std::uint64_t errors = 0;
  std::uint64_t out_of_order = 0;
  std::uint64_t key_sum = 0;  // shows that C++ and Python sent to the same keys
};

// The key of each message: round-robin, or drawn from Zipf 1.1. io_script.py makes the same list.
std::vector<std::uint32_t> io_keys(const IoLoad& load);

// Sends all asks at once to a new node in this process. Errors: those of starting the node.
shardbus::Result<IoRound> run_io_in_process(const IoLoad& load, std::uint32_t shards, bool batch);

}  // namespace shardbusctl::bench

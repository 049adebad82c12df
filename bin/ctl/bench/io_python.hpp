// Runs the Python rows of `bench io` in child processes.
#pragma once

#include <string>

#include "ctl/bench/io_load.hpp"

namespace shardbusctl::bench {

// Errors: a child that fails ends the command.
class IoPython {
 public:
  // `program` is a path or a name in PATH. Empty: python3, preferably one that imports shardbus.
  explicit IoPython(const std::string& program);

  [[nodiscard]] const std::string& program() const { return program_; }  // empty: none runs
  // Which rows cannot be measured and why; empty if all can.
  [[nodiscard]] const std::string& unavailable() const { return unavailable_; }

  [[nodiscard]] IoRound baseline(const IoLoad& load) const { return run("baseline", load, ""); }
  // Starts a broker, a worker and a client.
  [[nodiscard]] IoRound through_broker(const IoLoad& load, std::uint32_t shards) const;

 private:
  [[nodiscard]] IoRound run(const std::string& role, const IoLoad& load,
                            const std::string& address) const;

  std::string program_;
  std::string unavailable_;
};

}  // namespace shardbusctl::bench

// What `bench durable` does with a database directly: its baseline, and removing its data.
#pragma once

#include <memory>
#include <string>

#include "ctl/bench/durable/timing.hpp"

namespace shardbusctl::bench {

struct BaselineShape {
  static constexpr std::uint32_t kLeases = 256;
  std::uint32_t entities = 0;
  std::uint32_t connections = 0;
  bool fenced = true;  // false: a bare commit
};

// Errors end the command.
class BenchDatabase {
 public:
  virtual ~BenchDatabase() = default;
  // Of the store that the nodes are to use.
  [[nodiscard]] virtual std::string url() const = 0;
  virtual bool syncs() = 0;
  virtual void prepare_baseline(const BaselineShape& shape) = 0;
  // One prepared statement per write, as a transaction of its own.
  virtual void run_baseline(std::chrono::nanoseconds duration, WriteTimes& times) = 0;
  virtual void remove_baseline() = 0;
  // Once the nodes have stopped.
  virtual void remove_cluster() = 0;
};

// `cluster` is unique, and valid in SQL identifiers and file names. Each is defined only if its
// driver is built.
std::unique_ptr<BenchDatabase> postgresql_bench_database(const std::string& url,
                                                         const std::string& cluster);
std::unique_ptr<BenchDatabase> sqlite_bench_database(const std::string& url,
                                                     const std::string& cluster);

}  // namespace shardbusctl::bench

// The clusters that benchmarks drive: nodes in this process, shardbusd processes that they start,
// or one that runs already.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <shardbus/client.hpp>
#include <shardbus/node.hpp>
#include <string>
#include <vector>

#include "common/process.hpp"
#include "ctl/key_files.hpp"
#include "ctl/session.hpp"

namespace shardbusctl::bench {

struct ClusterOptions {
  std::uint32_t nodes = 3;
  std::uint32_t workers = 0;
  std::uint32_t shards = 256;  // of nodes in this process
  std::uint32_t credit = 0;    // envelopes that one sender may have in flight
  std::uint32_t clients = 1;   // of nodes in other processes
  bool smart = true;
  bool unix_sockets = false;
  std::optional<ClusterKeys> keys{};  // of nodes in other processes
};

// A running cluster and the ways into it. All entities of type() answer a Stamp by itself; those of
// nodes in this process also notice when one of its sender is missing, repeated, or out of order.
class Cluster {
 public:
  virtual ~Cluster() = default;
  // One per node that is in this process, else one per client.
  [[nodiscard]] virtual std::vector<std::shared_ptr<shardbus::Messenger>> ways_in() const = 0;
  [[nodiscard]] virtual std::string type() const = 0;
  [[nodiscard]] virtual std::uint32_t nodes() const = 0;
  // Where its nodes listen, one at least.
  [[nodiscard]] virtual std::vector<std::string> addresses() const = 0;
  // Messages that all its entities have got so far, where only the nodes' counters tell. Empty: the
  // entities themselves notice what is missing.
  [[nodiscard]] virtual std::optional<std::uint64_t> delivered() const { return {}; }
  // Of all its processes that were started here, and this one.
  [[nodiscard]] virtual std::chrono::nanoseconds cpu_time() const = 0;
  [[nodiscard]] virtual std::uint64_t resident_bytes() const = 0;
  virtual void stop() = 0;
};

// These wait until all nodes are up and all shards have an owner. Errors end the command.
std::unique_ptr<Cluster> start_in_process(const ClusterOptions& options);
std::unique_ptr<Cluster> start_processes(const Globals& globals, const ClusterOptions& options);
// The one that the nodes of `globals` belong to. Stopping it ends the session only.
std::unique_ptr<Cluster> join_running(const Globals& globals, const ClusterOptions& options);

}  // namespace shardbusctl::bench

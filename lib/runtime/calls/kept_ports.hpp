// Decides how long a durable entity stays active for the reply ports that it has kept.
#pragma once

#include <algorithm>
#include <map>
#include <tuple>

#include "runtime/calls/call.hpp"
#include "runtime/shared/context.hpp"

namespace shardbus::runtime {

class Calls;

// Until when a stopping node or worker waits for the ports of types without and with a `port_wait`.
struct PortLimits {
  Time undeclared = kNever, declared = kNever;
};

// It owns no call, and lists one only while that has its slot, so the limit of open asks bounds it.
// A port counts only while a caller waits for it.
class KeptPorts {
 public:
  KeptPorts(const DataContext& context, const Calls& calls) : context_(context), calls_(calls) {}

  void add(const CallPtr& call) { ports_[key_of(*call)] = call; }
  void remove(const Call& call) {
    if (call.port.since != kNever) ports_.erase(key_of(call));
  }
  void stop_node_by(PortLimits limits) { node_ = limits; }

  [[nodiscard]] bool any(std::uint64_t shard, std::string_view entity) const;
  // Whether the entity has to put off its deactivation. `host` has the limits of its worker.
  [[nodiscard]] bool keep_active(std::uint64_t shard, std::string_view entity,
                                 PortLimits host) const;
  // Whether work that starts now and takes that long ends before a stop would cut it.
  [[nodiscard]] bool has_time_for(Duration work, PortLimits host) const {
    return context_.now + work < std::min(node_.declared, host.declared);
  }
  // Those that a move of the shard waits for. They are valid until the next reply.
  [[nodiscard]] std::vector<const Call*> awaited_in(std::uint64_t shard) const;

  // Returns whether this answer to a kept port means that its entity has stopped too early.
  bool note_if_lost(const Call& call, Errc answer);
  // A stopping worker reports how many of those it had.
  void begin_count(NodeKey worker, PortLimits limits) { stops_[worker] = {limits}; }
  std::size_t end_count(NodeKey worker);

 private:
  struct WorkerStop {
    PortLimits limits;
    std::size_t lost = 0;
  };

  [[nodiscard]] bool is_awaited(const Call& call, PortLimits host = {}) const;

  using Key = std::tuple<std::uint64_t, std::string, std::uint64_t>;
  static Key key_of(const Call& call) { return {call.shard, call.entity, call.slot}; }

  const DataContext& context_;
  const Calls& calls_;
  std::map<Key, std::weak_ptr<Call>> ports_;
  PortLimits node_;
  std::map<NodeKey, WorkerStop> stops_;
};

}  // namespace shardbus::runtime

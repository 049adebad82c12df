// Counts states that had no host to go to. A type's shards are usually lost together, so they share
// one log line.
#pragma once

#include <map>
#include <set>
#include <string>

#include "runtime/catalog/catalog.hpp"

namespace shardbus::runtime {

class LostStates {
 public:
  explicit LostStates(DataContext& context) : context_(context) {}

  void add(const TypeInfo& type, ShardId shard, std::size_t states) {
    if (states == 0) return;
    context_.count(Count::states_lost, states);
    Loss& loss = losses_[type.name];
    loss.local = type.local;
    loss.shards.insert(shard.value);
    loss.states += states;
  }
  [[nodiscard]] bool unlogged() const { return !losses_.empty(); }
  void log() {
    for (const auto& [type, loss] : std::exchange(losses_, {})) {
      context_.listener->log(
          LogLevel::warn, loss.local ? "entity.states_lost" : "worker.states_lost",
          "type=" + type + " shards=" + std::to_string(loss.shards.size()) + " entities=" +
              std::to_string(loss.states) + " reason=no host of the type took them in time");
    }
  }

 private:
  struct Loss {
    bool local = false;
    std::set<std::uint32_t> shards;
    std::size_t states = 0;
  };

  DataContext& context_;
  std::map<std::string, Loss> losses_;
};

}  // namespace shardbus::runtime

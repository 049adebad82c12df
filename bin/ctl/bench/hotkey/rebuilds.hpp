// A stampede: reads that arrive while an entity rebuilds its value each start another rebuild.
#pragma once

#include <cstdint>
#include <shardbus/client.hpp>
#include <shardbus/node.hpp>
#include <string>
#include <vector>

#include "ctl/bench/hotkey/open_load.hpp"

namespace shardbusctl::bench {

enum class SingleFlight : std::uint8_t { none, per_client, shared };

struct Stampede {
  std::uint64_t reads = 0;
  std::uint64_t rebuilds = 0;  // counted by the entity
  OpenLoadResult load;
};

// A node in this process, because shardbusd has no type with a slow handler.
class RebuildingNode {
 public:
  // Throws shardbus::ResultError.
  RebuildingNode();

  [[nodiscard]] std::string address() const { return node_.listen_address(); }
  // Reads a new entity at `rate` per second for as long as one rebuild takes.
  Stampede stampede(const std::vector<shardbus::Client>& clients, SingleFlight mode,
                    std::uint32_t rebuild_ms, double rate);

 private:
  shardbus::Node node_;
  std::uint32_t entities_ = 0;
};

}  // namespace shardbusctl::bench

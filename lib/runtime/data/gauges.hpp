// Writes gauges with their limits into a node's status counters.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

namespace shardbus::runtime {

struct Gauges {
  void add(const std::string& name, std::uint64_t value, std::uint64_t limit) {
    counters[name] = value;
    counters[name + "_limit"] = limit;
  }
  // What exceeds `limit` is in a reserve that ends at `most`.
  void add(const std::string& name, std::uint64_t value, std::uint64_t limit, std::uint64_t most) {
    add(name, std::min(value, limit), limit);
    add(name + "_reserve", value - std::min(value, limit), most - std::min(most, limit));
  }

  std::map<std::string, std::uint64_t>& counters;
};

}  // namespace shardbus::runtime

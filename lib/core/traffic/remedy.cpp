#include "core/traffic/remedy.hpp"

#include <array>

namespace shardbus::core {

Remedy remedy_for(const KeyLoad& key) {
  constexpr double kSlowHandlerSeconds = 0.01;
  const bool saturated = key.rate * key.handler_seconds >= 0.5;
  const bool dominant = key.rate >= 10 && key.rate >= 0.1 * key.mean_node_rate;
  if (!saturated && !dominant) return {"none", "This key is a small part of the load."};
  if (key.is_split) {
    return {"none",
            "Already split; more copies spread replicated reads and commutative writes further."};
  }
  if (key.reads < 0.5) {
    return {"split",
            "Mostly writes: if they commute, split the key and merge on read; otherwise batch "
            "them."};
  }
  if (key.handler_seconds >= kSlowHandlerSeconds) {
    return {"single-flight", "Slow reads: let concurrent identical reads share one ask."};
  }
  if (key.reads >= 0.95) {
    return {"cache",
            "Almost only reads: cache them in the callers, or replicate the key if they must be "
            "fresh."};
  }
  return {"replicate", "Reads with frequent writes: read from copies, and write to all of them."};
}

bool is_named_as_read(std::string_view method) {
  static constexpr std::array<std::string_view, 8> kVerbs{"get",   "read",   "list", "find",
                                                          "fetch", "lookup", "peek", "query"};
  const int first = method.empty() ? 0 : method[0] | 0x20;
#pragma GCC unroll 8
  for (const std::string_view verb : kVerbs) {
    if (first != verb[0] || !method.substr(1).starts_with(verb.substr(1))) continue;
    return method.size() == verb.size() || method[verb.size()] < 'a' || method[verb.size()] > 'z';
  }
  return false;
}

}  // namespace shardbus::core

#include "base/model/type_settings.hpp"

#include "base/model/features.hpp"

namespace shardbus {
namespace {

std::string on_off(bool value) {
  return value ? "true" : "false";
}

std::string persistence_text(Persistence persistence) {
  if (persistence == Persistence::none) return "none";
  return persistence == Persistence::state ? "state" : "events";
}

std::string policy_text(const RebalancePolicy& policy) {
  std::string load;
  if (has_load_settings(policy)) {
    load = ", load " + std::to_string(policy.load_threshold_percent) + "% over " +
           std::to_string(policy.load_smoothing_seconds) + " s, " +
           std::to_string(policy.load_moves_per_minute) + " moves per minute";
  }
  return std::string(policy.enabled ? "on" : "none") + " (threshold " +
         std::to_string(policy.threshold) + ", concurrency " + std::to_string(policy.concurrency) +
         load + ")";
}

}  // namespace

std::string partitioner_text(const std::string& id) {
  return id.empty() ? "the standard hash" : "'" + id + "'";
}

std::string differing_setting(const std::string& who, const std::string& what,
                              const std::string& cluster, const std::string& other,
                              const std::string& option) {
  return what + ": the cluster has " + cluster + ", " + who + " has " + other + "; set " + option +
         " to the same on all nodes";
}

std::string differing_type(const std::string& who, const HostedType& cluster,
                           const HostedType& other) {
  const PlacementSettings& a = cluster.placement;
  const PlacementSettings& b = other.placement;
  const std::string type = " of type '" + cluster.name + "'";
  const auto option = [](const char* name, const char* builtin) {
    return std::string("TypeOptions::") + name + " (of the built-in types: " + builtin + ")";
  };
  if (a.strategy != b.strategy) {
    const bool custom =
        a.strategy.starts_with(kCustomStrategy) || b.strategy.starts_with(kCustomStrategy);
    return differing_setting(
        who, "placement" + type, a.strategy, b.strategy,
        custom ? "TypeOptions::allocation_strategy" : option("placement", "builtin_placement"));
  }
  if (a.role != b.role) {
    return differing_setting(who, "role" + type, "'" + a.role + "'", "'" + b.role + "'",
                             option("role", "builtin_role"));
  }
  if (a.spread_zones != b.spread_zones) {
    return differing_setting(who, "spread_zones" + type, on_off(a.spread_zones),
                             on_off(b.spread_zones),
                             option("spread_zones", "builtin_spread_zones"));
  }
  if (a.strict != b.strict) {
    const auto name = [](bool strict) { return std::string(strict ? "strict" : "available"); };
    return differing_setting(who, "consistency" + type, name(a.strict), name(b.strict),
                             option("consistency", "builtin_consistency"));
  }
  if (a.partitioner != b.partitioner) {
    return differing_setting(who, "partitioner" + type, partitioner_text(a.partitioner),
                             partitioner_text(b.partitioner), "NodeOptions::partitioners");
  }
  if (a.persistence != b.persistence) {
    return differing_setting(who, "persistence" + type, persistence_text(a.persistence),
                             persistence_text(b.persistence),
                             option("persistence", "builtin_persistence"));
  }
  if (a.store != b.store) {
    return "store" + type + ": the cluster has " + a.store + ", " + who + " has " + b.store +
           "; several nodes can host a durable type only on one PostgreSQL database";
  }
  if (a.rebalance != b.rebalance) {
    return differing_setting(who, "rebalance policy" + type, policy_text(a.rebalance),
                             policy_text(b.rebalance), "TypeOptions::rebalance");
  }
  return {};
}

std::string differing_shard_count(const std::string& who, const HostedType& other,
                                  std::uint32_t cluster) {
  return differing_setting(who, "shard count of type '" + other.name + "'", std::to_string(cluster),
                           std::to_string(other.shard_count), "TypeOptions::shard_count");
}

}  // namespace shardbus

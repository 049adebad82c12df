#include "runtime/control/join_check.hpp"

#include <utility>

#include <algorithm>

#include "base/model/features.hpp"
#include "base/model/table.hpp"
#include "base/model/text.hpp"
#include "base/model/type_settings.hpp"
#include "runtime/control/join_terms.hpp"

namespace shardbus::control {

JoinCheck::JoinCheck(const ControlContext& context, const Roster& roster, const Liveness& liveness,
                     const TableReplica& replica, const KnownTypes& known,
                     const Connections& connections)
    : context_(context),
      roster_(roster),
      liveness_(liveness),
      replica_(replica),
      known_(known),
      connections_(connections) {}

// Code 0: welcome. The text shows both values.
JoinRefused JoinCheck::check(const JoinRequest& request) const {
  const auto refuse = [](Errc code, std::string text) {
    return JoinRefused{static_cast<std::uint16_t>(code), std::move(text)};
  };
  if (request.cluster != context_.config.cluster) {
    return refuse(Errc::cluster_mismatch, "node '" + context_.config.self.name +
                                              "' is of cluster '" + context_.config.cluster +
                                              "', node '" + request.node.name + "' of '" +
                                              request.cluster + "'");
  }
  if (context_.config.testing) {
    return refuse(Errc::config_mismatch,
                  "node '" + context_.config.self.name +
                      "' was started for testing and runs alone; choose other seeds");
  }
  if (connections_.gone(request.node.key)) {
    return refuse(Errc::stale_incarnation, "incarnation " +
                                               std::to_string(request.node.incarnation) +
                                               " was removed from the cluster");
  }
  for (const Member& member : roster_.set().members) {
    const NodeInfo& node = member.node;
    if (node.name != request.node.name) continue;
    if (node.peer != request.node.peer && !contains(liveness_.dead(), node.key)) {
      return duplicate(node, request.node);
    }
    if (node.key == context_.self || node.incarnation >= request.node.incarnation) {
      return refuse(Errc::stale_incarnation,
                    "incarnation " + std::to_string(node.incarnation) + " of '" + node.name +
                        "' is known, " + std::to_string(request.node.incarnation) + " asked");
    }
  }
  // Two policies might each let their own side go on.
  const std::string mine = downing::to_text(context_.config.downing);
  std::string other = downing::to_text(downing::Rules{});
  std::string other_store;
  for (const Setting& setting : request.settings) {
    if (setting.name == "downing") other = setting.value;
    if (setting.name == "downing_store") other_store = setting.value;
  }
  if (other != mine) {
    return refuse(Errc::config_mismatch,
                  differing_setting("node '" + request.node.name + "'", "downing policy", mine,
                                    other, "downing, with quorum_size and down_if_alone,"));
  }
  if (other_store != context_.config.downing_store) {  // each side would win in its own database
    return refuse(Errc::config_mismatch,
                  differing_setting("node '" + request.node.name + "'", "lease-majority database",
                                    context_.config.downing_store, other_store, "store"));
  }
  return check_types(request);
}

// Those that disturb, but endanger nothing: of both the values.
std::string JoinCheck::other_settings(const JoinRequest& request) const {
  std::string result;
  for (const Setting& mine : join_settings(context_.config)) {
    for (const Setting& theirs : request.settings) {
      if (theirs.name != mine.name || theirs.value == mine.value) continue;
      result += (result.empty() ? "" : "; ") + mine.name + " is " + mine.value + " on '" +
                context_.config.self.name + "', " + theirs.value + " on '" + request.node.name +
                "'";
    }
  }
  return result;
}

JoinRefused JoinCheck::check_types(const JoinRequest& request) const {
  const auto refuse = [](std::string text) {
    return JoinRefused{static_cast<std::uint16_t>(Errc::config_mismatch), std::move(text)};
  };
  if (std::string why = check_features(request); !why.empty()) return refuse(std::move(why));
  const std::string who = "node '" + request.node.name + "'";
  for (const HostedType& type : request.hosts) {
    const HostedType* placed = find_hosted(known_.types(), type.name);
    std::string text;
    if (placed != nullptr) text = differing_type(who, *placed, type);
    if (!text.empty()) return refuse(std::move(text));
    const TypeTable* known = find_type(replica_.table(), type.name);
    if (known == nullptr || known->shard_count == type.shard_count) continue;
    return refuse(differing_shard_count(who, type, known->shard_count));
  }
  return {};
}

// Functions that no type uses may differ, so that a rolling restart can introduce them.
std::string JoinCheck::check_features(const JoinRequest& request) const {
  NodeFeatures features;
  for (const Setting& setting : request.settings) {
    if (setting.name == kFeatureSetting) features.push_back(setting.value);
  }
  const std::vector<TypeTable>& types = replica_.table().types;
  const auto split = std::ranges::find_if(types, is_repartitioned);
  if (split != types.end() && std::ranges::count(features, kPartitionsFeature) == 0) {
    return "shards of '" + split->name + "' have been split, which node '" + request.node.name +
           "' does not support; upgrade it";
  }
  for (const HostedType& type : known_.types()) {
    std::string why = missing_feature("node '" + request.node.name + "'", features, type);
    if (!why.empty()) return why;
  }
  for (const HostedType& type : request.hosts) {
    std::string why = missing_feature("node '" + context_.config.self.name + "'",
                                      context_.config.traits.features, type);
    if (!why.empty()) return why;
  }
  return {};
}

}  // namespace shardbus::control

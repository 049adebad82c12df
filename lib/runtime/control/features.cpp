// Which types a node announces: none that members lack the features for, and none that other
// members can host while it is on probation.
#include "base/model/features.hpp"

#include <algorithm>
#include <utility>

#include "runtime/control/control_plane.hpp"

namespace shardbus::control {
namespace {

constexpr std::string_view kFeaturesUnknown = "the features of some members are not known yet";

}  // namespace

// The host decides, because a coordinator of version 0.1.0 would place any type that it hears of.
// An announced type stays announced: withdrawing it would discard its entities.
void ControlPlane::announce_types() {
  std::vector<HostedType> announced;
  std::string withheld;
  const bool was_on_probation = std::exchange(on_probation_, false);
  for (const HostedType& type : offered_) {
    const bool known = std::ranges::count(hosts_, type) > 0;
    if (!known && left_to_others(type)) {
      on_probation_ = true;
      continue;
    }
    std::string why = known ? std::string() : why_withheld(type);
    if (why.empty()) announced.push_back(type);
    if (withheld.empty()) withheld = std::move(why);
  }
  if (!withheld.empty() && withheld != withheld_ && withheld != kFeaturesUnknown) {
    event(Severity::error, "placement.type_withheld", withheld);
  }
  if (was_on_probation && !on_probation_) {
    event(Severity::info, "membership.probation_ended", "this node takes shards again");
  }
  withheld_ = std::move(withheld);
  types_changed_ = types_changed_ || announced != hosts_;
  hosts_ = std::move(announced);
}

// A type that nobody else can take is announced at once: a flapping host is better than none.
bool ControlPlane::left_to_others(const HostedType& type) const {
  if (config_.probation == Duration::zero()) return false;
  if (joined_at_ == kNever) return true;
  if (now_ >= joined_at_ + config_.probation) return false;
  return std::ranges::any_of(membership_.set().members, [&](const Member& member) {
    if (member.node.key == self_ || contains(dead_, member.node.key)) return false;
    const auto heard = peers_.find(member.node.key);
    if (heard == peers_.end()) return true;  // until its first digest says more
    const Digest& digest = heard->second;
    return !digest.leaving && find_hosted(digest.hosts, type.name) != nullptr &&
           has_role(digest.traits, type.placement.role) &&
           std::ranges::count(table_.orders.draining, member.node.name) == 0;
  });
}

std::string ControlPlane::why_withheld(const HostedType& type) const {
  bool all_known = in_set();
  for (const Member& member : membership_.set().members) {
    if (member.node.key == self_) continue;
    const auto heard = peers_.find(member.node.key);
    if (heard == peers_.end()) {
      all_known = false;
      continue;
    }
    std::string why =
        missing_feature("node '" + member.node.name + "'", heard->second.traits.features, type);
    if (!why.empty()) return why;
  }
  return all_known || !needs_features(type) ? std::string() : std::string(kFeaturesUnknown);
}

// Functions that no type uses may differ, so that a rolling restart can introduce them.
std::string ControlPlane::check_features(const JoinRequest& request) const {
  NodeFeatures features;
  for (const Setting& setting : request.settings) {
    if (setting.name == kFeatureSetting) features.push_back(setting.value);
  }
  for (const HostedType& type : known_types_) {
    std::string why = missing_feature("node '" + request.node.name + "'", features, type);
    if (!why.empty()) return why;
  }
  for (const HostedType& type : request.hosts) {
    std::string why =
        missing_feature("node '" + config_.self.name + "'", config_.traits.features, type);
    if (!why.empty()) return why;
  }
  return {};
}

}  // namespace shardbus::control

#include "runtime/control/known_types.hpp"

#include <algorithm>
#include <utility>

#include "base/model/features.hpp"
#include "base/model/table.hpp"
#include "base/model/type_settings.hpp"

namespace shardbus::control {

KnownTypes::KnownTypes(ControlContext& context, Outbox& outbox, const Directory& directory,
                       const Roster& roster, const OwnTypes& own_types)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      own_types_(own_types) {}

// A node may begin to host a type after it has joined, or two at the same time: whoever differs
// from the oldest host runs none of its entities.
void KnownTypes::learn() {
  if (!std::exchange(context_.stale.types, false)) return;
  known_types_.clear();
  std::vector<std::string> differences;
  own_differences_.clear();
  for (const Member& member : roster_.set().members) {
    const Digest* heard = directory_.digest_of(member.node.key);
    const bool self = member.node.key == context_.self;
    if (!self && heard == nullptr) continue;
    for (const HostedType& type : self ? own_types_.announced() : heard->hosts) {
      const HostedType* known = find_hosted(known_types_, type.name);
      if (known == nullptr) known_types_.push_back(type);
      if (known == nullptr || known->placement == type.placement) continue;
      differences.push_back(differing_type("node '" + member.node.name + "'", *known, type));
      if (self && own_differences_.empty()) own_differences_ = differences.back();
    }
  }
  std::sort(known_types_.begin(), known_types_.end(),
            [](const HostedType& a, const HostedType& b) { return a.name < b.name; });
  for (HostedType& type : known_types_) {
    summarise_others(type);
    const std::string why = missing_feature("this node", context_.config.traits.features, type);
    if (!why.empty()) differences.push_back(why);
    if (own_differences_.empty()) own_differences_ = why;
  }
  for (const std::string& text : differences) {
    const bool told =
        std::find(differences_.begin(), differences_.end(), text) != differences_.end();
    if (!told) outbox_.event(Severity::error, "placement.settings_differ", text);
  }
  differences_ = std::move(differences);
}

void KnownTypes::summarise_others(HostedType& type) const {
  type.workers = {};
  type.contact = {};
  type.oldest_history = 0;
  type.member_leaves = false;
  for (const Member& member : roster_.set().members) {
    const Digest* const heard = directory_.digest_of(member.node.key);
    if (member.node.key == context_.self || heard == nullptr ||
        !has_role(heard->traits, type.placement.role))
      continue;
    type.member_leaves |=
        member.state < MemberState::down && (heard->leaving || member.state > MemberState::up);
    if (heard->leaving || member.state != MemberState::up) continue;
    const HostedType* const hosted = find_hosted(heard->hosts, type.name);
    // A node that runs the type itself, or does not count its workers, needs no more of them.
    const std::uint32_t count = hosted == nullptr ? 0 : hosted->workers.count;
    type.hosts_elsewhere.push_back(hosted != nullptr && count == 0 ? UINT32_MAX : count);
    if (hosted == nullptr) continue;
    for (const Profile& profile : hosted->workers.profiles) type.workers.add(profile);
    if (const std::uint64_t history = hosted->workers.history; history != 0) {
      type.workers.history = std::max(type.workers.history, history);
      if (type.oldest_history == 0 || history < type.oldest_history) type.oldest_history = history;
    }
    for (const auto& timeline : hosted->contact.timelines) type.contact.add(timeline);
  }
}

// Who differs in a type's settings runs none of its entities: it might take a strict one for
// another.
std::vector<HostedType> KnownTypes::agreeing(const std::vector<HostedType>& hosts) const {
  if (differences_.empty()) return hosts;
  std::vector<HostedType> result;
  for (const HostedType& type : hosts) {
    const HostedType* known = find_hosted(known_types_, type.name);
    if (known == nullptr || known->placement == type.placement) result.push_back(type);
  }
  return result;
}

}  // namespace shardbus::control

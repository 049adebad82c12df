#include "runtime/control/own_types.hpp"

#include <algorithm>
#include <utility>

#include "base/model/features.hpp"
#include "base/model/table.hpp"

namespace shardbus::control {
namespace {

constexpr std::string_view kFeaturesUnknown = "the features of some members are not known yet";

}  // namespace

OwnTypes::OwnTypes(ControlContext& context, Outbox& outbox, const Directory& directory,
                   const Roster& roster, const Liveness& liveness, const TableReplica& replica,
                   const ServerCheck& servers)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      liveness_(liveness),
      replica_(replica),
      servers_(servers) {
  offer(context_.config.hosts);
}

void OwnTypes::offer(std::vector<HostedType> hosts) {
  offered_ = std::move(hosts);
  std::sort(offered_.begin(), offered_.end(),
            [](const HostedType& a, const HostedType& b) { return a.name < b.name; });
  announce();
}

void OwnTypes::review() {
  if (!withheld_.empty() || on_probation_ || awaits_proof_ || !outages_.empty()) announce();
}

// The host decides, because a coordinator of version 0.1.0 would place any type that it hears of.
// An announced type stays announced while it can run: withdrawing it discards its entities.
void OwnTypes::announce() {
  std::vector<HostedType> hosts;
  std::string withheld;
  const bool was_on_probation = std::exchange(on_probation_, false);
  const bool was_cut_off = !std::exchange(cut_off_, {}).empty();
  std::erase_if(outages_, [this](const auto& outage) {
    const HostedType* const type = find_hosted(offered_, outage.first);
    return type == nullptr || type->contact.state != StoreContact::State::silent;
  });
  awaits_proof_ = false;
  for (const HostedType& type : offered_) {
    if (yields_for_store(type)) {
      cut_off_ = "this node cannot use the database of type " + type.name +
                 ", and leaves its shards to nodes that can";
      continue;
    }
    const HostedType* const before = find_hosted(hosts_, type.name);
    const bool known = before != nullptr && before->shard_count == type.shard_count &&
                       before->placement == type.placement;
    if (!known && left_to_others(type)) {
      on_probation_ = true;
      continue;
    }
    std::string why = known ? std::string() : why_withheld(type);
    const bool unproven =
        !known && type.placement.persistence != Persistence::none && !servers_.passed();
    awaits_proof_ |= unproven;
    if (why.empty() && !unproven) hosts.push_back(type);
    if (withheld.empty()) withheld = std::move(why);
  }
  if (!withheld.empty() && withheld != withheld_ && withheld != kFeaturesUnknown) {
    outbox_.event(Severity::error, "placement.type_withheld", withheld);
  }
  if (was_on_probation && !on_probation_) {
    outbox_.event(Severity::info, "membership.probation_ended", "this node takes shards again");
  }
  if (!was_cut_off && !cut_off_.empty()) outbox_.event(Severity::error, "store.cut_off", cut_off_);
  withheld_ = std::move(withheld);
  context_.stale.types = context_.stale.types || hosts != hosts_;
  hosts_ = std::move(hosts);
}

// Whether its workers have a version or method that those of all other hosts lack.
bool OwnTypes::has_unique_release(const HostedType& type) const {
  std::vector<const HostedType*> others;
  for (const Member& member : roster_.set().members) {
    if (member.node.key == context_.self || contains(liveness_.dead(), member.node.key)) continue;
    if (const HostedType* const hosted = hosted_by(member, type)) others.push_back(hosted);
  }
  const auto is_unmet = [&others](const Need& need) {
    return std::ranges::none_of(others, [&need](const HostedType* other) {
      const std::vector<Profile>& theirs = other->workers.profiles;
      return theirs.empty() ||
             std::ranges::any_of(theirs, [&need](const Profile& one) { return one.meets(need); });
    });
  };
  if (others.empty()) return false;
  return std::ranges::any_of(type.workers.profiles, [&](const Profile& own) {
    const auto lacks = [&](std::uint32_t method) { return is_unmet({0, method}); };
    return is_unmet({own.version, 0}) || (own.methods && std::ranges::any_of(*own.methods, lacks));
  });
}

// A type that nobody else can take is announced at once: a flapping host is better than none.
bool OwnTypes::left_to_others(const HostedType& type) const {
  if (context_.config.probation == Duration::zero()) return false;
  if (roster_.joined_at() == kNever) return true;
  if (context_.now >= roster_.joined_at() + context_.config.probation) return false;
  if (has_unique_release(type)) return false;
  return std::ranges::any_of(roster_.set().members, [&](const Member& member) {
    if (member.node.key == context_.self || contains(liveness_.dead(), member.node.key))
      return false;
    const Digest* heard = directory_.digest_of(member.node.key);
    // Without a digest it counts, until its first one says more.
    return heard == nullptr || hosted_by(member, type) != nullptr;
  });
}

const HostedType* OwnTypes::hosted_by(const Member& member, const HostedType& type) const {
  const Digest* heard = directory_.digest_of(member.node.key);
  const bool able = heard != nullptr && !heard->leaving &&
                    has_role(heard->traits, type.placement.role) &&
                    std::ranges::count(replica_.table().orders.draining, member.node.name) == 0;
  return able ? find_hosted(heard->hosts, type.name) : nullptr;
}

bool OwnTypes::yields_for_store(const HostedType& type) {
  if (type.contact.state != StoreContact::State::silent) return false;
  placement::StoreOutage::Hosts others;
  for (const Member& member : roster_.set().members) {
    const NodeKey key = member.node.key;
    if (key == context_.self || contains(liveness_.dead(), key) ||
        liveness_.detector().reach(key) != failure::Reach::reachable)
      continue;
    const HostedType* const hosted = hosted_by(member, type);
    if (hosted != nullptr && hosted->placement == type.placement) others[key] = &hosted->contact;
  }
  return outages_[type.name].yields(context_.now, others);
}

std::string OwnTypes::why_withheld(const HostedType& type) const {
  bool all_known = roster_.in_set();
  for (const Member& member : roster_.set().members) {
    if (member.node.key == context_.self) continue;
    const Digest* heard = directory_.digest_of(member.node.key);
    if (heard == nullptr) {
      all_known = false;
      continue;
    }
    std::string why =
        missing_feature("node '" + member.node.name + "'", heard->traits.features, type);
    if (!why.empty()) return why;
  }
  return all_known || !needs_features(type) ? std::string() : std::string(kFeaturesUnknown);
}

}  // namespace shardbus::control

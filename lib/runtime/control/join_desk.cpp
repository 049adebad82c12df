#include "runtime/control/join_desk.hpp"

#include <utility>

#include "runtime/control/join_terms.hpp"

namespace shardbus::control {
namespace {

// It was made a member and never heard of it. While it lives, and repeats nothing, its removal may
// never count; as a new incarnation it stands in nobody's way.
bool is_being_removed(const MemberSet& set, NodeKey node) {
  return takes_part(set, node) && find_member(set, node) == nullptr;
}

// Whether a later incarnation has been at its address, which is over then, as this one speaks from
// there: it began while the clock was behind. Once it is refused it comes back with a later number,
// and that proves it to everybody.
bool is_behind(const MemberSet& set, const std::map<NodeKey, NodeInfo>& infos,
               const NodeInfo& node) {
  KeySet keys = keys_of(set.members);
  for (const NodeKey key : set.previous) insert(keys, key);
  return std::any_of(keys.begin(), keys.end(), [&](NodeKey key) {
    const auto known = infos.find(key);
    return known != infos.end() && known->second.name == node.name &&
           known->second.peer == node.peer && known->second.incarnation > node.incarnation;
  });
}

}  // namespace

JoinDesk::JoinDesk(ControlContext& context, Outbox& outbox, Directory& directory,
                   const Roster& roster, const Leadership& leadership, Gossip& gossip,
                   Deaths& deaths, const JoinCheck& join_check)
    : context_(context),
      outbox_(outbox),
      directory_(directory),
      roster_(roster),
      leadership_(leadership),
      gossip_(gossip),
      deaths_(deaths),
      join_check_(join_check) {}

void JoinDesk::on_request(NodeKey from, const JoinRequest& request) {
  if (request.node.key == context_.self || !roster_.in_set()) return;
  // Also where nobody can decide: it may be the proof that lets somebody do so.
  const bool same_cluster = request.cluster == context_.config.cluster;
  if (same_cluster) deaths_.note_incarnation(request.node, {});
  if (outbox_.stopped()) return;
  // Nobody knows better than this node that it lives.
  const NodeInfo& self = context_.config.self;
  if (same_cluster && request.node.name == self.name && request.node.peer != self.peer) {
    return refuse(request, duplicate(self, request.node));
  }
  if (!leadership_.deciding()) {
    if (same_cluster && is_being_removed(roster_.set(), request.node.key)) {
      context_.rare.hit(Mark::join_while_removed);
      return refuse(request, {static_cast<std::uint16_t>(Errc::stale_incarnation),
                              "this incarnation is being removed from the cluster"});
    }
    if (same_cluster && is_behind(roster_.set(), directory_.infos(), request.node)) {
      return refuse(request, {static_cast<std::uint16_t>(Errc::stale_incarnation),
                              "a later incarnation of '" + request.node.name + "' is known"});
    }
    const NodeKey coordinator = leadership_.election().coordinator();
    const bool direct = from == request.node.key;  // passed on once, never in a circle
    if (direct && coordinator != kNoNode && coordinator != context_.self) {
      context_.rare.hit(Mark::join_passed_on);
      directory_.send(coordinator, request);
    }
    return;
  }
  if (takes_part(roster_.set(), request.node.key)) {
    directory_.remember(request.node);
    directory_.send(request.node.key, gossip_.numbered_digest(true));
    return;
  }
  JoinRefused refusal = join_check_.check(request);
  if (refusal.code != 0) return refuse(request, std::move(refusal));
  directory_.remember(request.node);
  const auto [joiner, added] = joiners_.try_emplace(request.node.key);
  joiner->second = Joiner{request, context_.now};
  if (!added) return;
  joiner_order_.push_back(request.node.key);
  const std::string differs = join_check_.other_settings(request);
  if (!differs.empty())
    outbox_.event(Severity::warn, "join.differs", request.node.name + ": " + differs);
}

void JoinDesk::forget_joiners() {
  std::erase_if(joiner_order_, [this](NodeKey key) {
    const auto joiner = joiners_.find(key);
    const bool over =
        takes_part(roster_.set(), key) || context_.now - joiner->second.asked > kJoinerForgotten;
    if (over) joiners_.erase(joiner);
    return over;
  });
}

std::vector<NodeInfo> JoinDesk::joiners() const {
  std::vector<NodeInfo> result;
  result.reserve(joiner_order_.size());
  for (const NodeKey key : joiner_order_) result.push_back(joiners_.at(key).request.node);
  return result;
}

// Not remembered: only its answer needs its address.
void JoinDesk::refuse(const JoinRequest& request, JoinRefused refusal) {
  outbox_.event(Severity::warn, "join.refuse", request.node.name + ": " + refusal.text);
  outbox_.add(SendControl{request.node.key, request.node, std::move(refusal)});
}

}  // namespace shardbus::control

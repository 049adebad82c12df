#include "runtime/control/server_check.hpp"

#include "base/model/features.hpp"

namespace shardbus::control {

void ServerCheck::review() {
  if (passed() || !roster_.in_set()) return;
  std::vector<placement::ServerProof::Peer> peers;
  bool older = true;
  bool all_take_part = true;
  for (const Member& member : roster_.set().members) {
    const NodeKey key = member.node.key;
    older = older && key != context_.self;
    if (key == context_.self) continue;
    const Digest* const heard = directory_.digest_of(key);
    if (heard == nullptr) return;
    all_take_part &= std::ranges::count(heard->traits.features, kServersFeature) > 0;
    const std::vector<ServerMark>& marks = heard->traits.servers;
    if (marks.empty() || marks.front().database != own_.front().database) continue;
    peers.push_back({marks.front(), older});
    peers.back().mark.reached &= !contains(liveness_.dead(), key) &&
                                 liveness_.detector().reach(key) == failure::Reach::reachable;
  }
  const bool had_failed = proof_.proof() == ServerMark::Proof::failed;
  all_take_part || had_failed ? proof_.step(own_.front(), peers) : proof_.pass();
  if (!had_failed && !refusal().empty()) outbox_.event(Severity::error, "store.refused", refusal());
}

std::string ServerCheck::refusal() const {
  if (proof_.proof() != ServerMark::Proof::failed) return {};
  return "this node's store is a copy of the database that the other members use, such as a "
         "replica or a clone, so it takes no durable shards; restart it with their --store";
}

std::vector<ServerMark> ServerCheck::own() const {
  std::vector<ServerMark> marks = own_;
  for (ServerMark& mark : marks) mark.proof = proof_.proof();
  return marks;
}

std::vector<ServerMark> ServerCheck::others() const {
  std::vector<ServerMark> marks;
  for (const Member& member : roster_.set().members) {
    const Digest* const heard = directory_.digest_of(member.node.key);
    if (heard == nullptr || member.node.key == context_.self) continue;
    marks.insert(marks.end(), heard->traits.servers.begin(), heard->traits.servers.end());
  }
  return marks;
}

}  // namespace shardbus::control

#include "runtime/control/directory.hpp"

#include <utility>

namespace shardbus::control {

Directory::Directory(ControlContext& context, Outbox& outbox) : context_(context), outbox_(outbox) {
  remember(context_.config.self);
}

const Digest* Directory::digest_of(NodeKey node) const {
  const auto found = peers_.find(node);
  return found == peers_.end() ? nullptr : &found->second;
}

const NodeInfo* Directory::info_of(NodeKey node) const {
  const auto found = infos_.find(node);
  return found == infos_.end() ? nullptr : &found->second;
}

void Directory::note(const Digest& digest) {
  remember(digest.from);
  for (const Member& member : digest.set.members) remember(member.node);
  const auto [known, added] = peers_.try_emplace(digest.from.key);
  Digest& peer = known->second;
  if (added) context_.stale.look_again();
  if (peer.leaving != digest.leaving || peer.unreachable != digest.unreachable)
    context_.stale.look_again();
  context_.stale.types = context_.stale.types || peer.hosts != digest.hosts ||
                         peer.leaving != digest.leaving || peer.traits != digest.traits;
  peer = digest;
  peer.set = brief_of(digest.set);
  peer.busy.reset();
}

void Directory::keep_digests(const std::function<bool(NodeKey)>& needed) {
  std::erase_if(peers_, [&](const auto& peer) { return !needed(peer.first); });
}

void Directory::keep_infos(const std::function<bool(NodeKey)>& needed) {
  std::erase_if(infos_, [&](const auto& info) { return !needed(info.first); });
}

void Directory::remember(const NodeInfo& node) {
  if (node.key != kNoNode) infos_.try_emplace(node.key, node);
}

void Directory::send(NodeKey to, ControlMessage message) {
  const auto info = infos_.find(to);
  if (info == infos_.end() || to == context_.self) return;
  outbox_.add(SendControl{to, info->second, std::move(message)});
}

std::string Directory::name_of(NodeKey node) const {
  if (node == context_.self) return context_.config.self.name;
  const auto info = infos_.find(node);
  return info == infos_.end() ? "#" + std::to_string(node.value) : info->second.name;
}

}  // namespace shardbus::control

#include "runtime/node/admin_changes.hpp"

#include <map>

#include "base/model/table.hpp"
#include "base/model/text.hpp"

namespace shardbus::runtime {
namespace {

std::string name_in(const ClusterView& before, const ClusterView& after, NodeKey node) {
  if (node == kNoNode) return {};
  for (const control::ControlStatus* status : {&after.status, &before.status}) {
    for (const control::MemberStatus& one : status->members) {
      if (one.member.node.key == node) return one.member.node.name;
    }
    if (status->strangers.contains(node)) return status->strangers.at(node);
  }
  return "#" + std::to_string(node.value);
}

void record_members(const ClusterView& before, const ClusterView& after,
                    observe::EventJournal& journal) {
  const auto reachable = [](const auto& one) { return one.reach == failure::Reach::reachable; };
  std::map<NodeKey, const control::MemberStatus*> former;
  for (const auto& one : before.status.members) former[one.member.node.key] = &one;
  std::vector<ClusterEvent> changes;
  for (const auto& one : after.status.members) {
    const std::string& name = one.member.node.name;
    const auto old = former.extract(one.member.node.key);
    if (!old || old.mapped()->member.state != one.member.state) {
      changes.push_back({"member." + std::string(to_text(one.member.state)), 0, name});
    }
    if (reachable(one) != (!old || reachable(*old.mapped()))) {
      changes.push_back({reachable(one) ? "member.reachable" : "member.unreachable", 0, name});
    }
  }
  // Removals first: a restarted node has the name of its removed incarnation.
  for (const auto& [key, one] : former) journal.add({"member.removed", 0, one->member.node.name});
  for (ClusterEvent& change : changes) journal.add(std::move(change));
}

void record_moves(const ClusterView& before, const ClusterView& after,
                  observe::EventJournal& journal) {
  for (const TypeTable& type : after.table->types) {
    const TypeTable* old = find_type(*before.table, type.name);
    for (std::uint32_t shard = 0; shard < type.entries.size(); ++shard) {
      const bool known = old != nullptr && shard < old->entries.size();
      const NodeKey from = known ? old->entries[shard].owner : kNoNode;
      const NodeKey to = type.entries[shard].owner;
      if (from == to) continue;
      journal.add({.kind = "shard.moved",
                   .type = type.name,
                   .shard = shard,
                   .from = name_in(before, after, from),
                   .to = name_in(before, after, to)});
    }
  }
}

}  // namespace

void record_changes(const ClusterView& before, const ClusterView& after,
                    observe::EventJournal& journal) {
  record_members(before, after, journal);
  if (before.status.coordinator != after.status.coordinator) {
    journal.add({"coordinator.changed", 0, name_in(before, after, after.status.coordinator)});
  }
  if (before.table != after.table) record_moves(before, after, journal);
}

}  // namespace shardbus::runtime

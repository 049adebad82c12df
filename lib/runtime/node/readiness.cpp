#include "runtime/node/readiness.hpp"

#include <algorithm>

#include <map>
#include <utility>
#include "base/model/table.hpp"

namespace shardbus::runtime {
namespace {

const TypeTable* find(const AllocationTable& table, const std::string& name) {
  const auto found = std::find_if(table.types.begin(), table.types.end(),
                                  [&](const TypeTable& type) { return type.name == name; });
  return found == table.types.end() ? nullptr : &*found;
}

// A host that has nothing while another has several is about to get its share.
bool waits_for_share(const TypeTable& type, NodeKey self) {
  std::map<NodeKey, std::size_t> owned;
  for (const TableEntry& entry : type.entries) ++owned[entry.owner];
  if (owned.contains(self)) return false;
  return std::any_of(owned.begin(), owned.end(),
                     [](const auto& entry) { return entry.second > 1; });
}

// Whether the strategy has at least one shard for this node: some rightly give a node nothing.
bool has_share(const ClusterView& view, const HostedType& type, const NodeTraits& self) {
  const PlacementSettings& placement = type.placement;
  if (!placement.rebalance.enabled || placement.rebalance.threshold > 1) return false;
  if (placement.spread_zones || !has_role(self, placement.role)) return false;
  if (placement.strategy == PlacementSettings{}.strategy) return true;
  if (placement.strategy != "weighted") return false;
  std::uint64_t capacity = 0;
  for (const auto& member : view.status.members) capacity += member.traits.capacity;
  return std::uint64_t{type.shard_count} * self.capacity >= capacity;
}

// Every shard may then need the other release, and stay with it.
bool lacks_a_release(const ClusterView& view, const HostedType& own) {
  const HostedType* const others = find_hosted(view.known, own.name);
  const auto is_missing = [&own](const Profile& one) {
    return std::ranges::count(own.workers.profiles, one) == 0;
  };
  return others != nullptr && std::ranges::any_of(others->workers.profiles, is_missing);
}

// Whether shards of the type are about to come: not while operators or versions hold moves up.
bool gets_shards(const ClusterView& view, const HostedType& type) {
  const std::vector<control::MemberStatus>& members = view.status.members;
  const auto self = std::find_if(members.begin(), members.end(), [&](const auto& one) {
    return one.member.node.key == view.status.self.key;
  });
  if (self == members.end() || !has_share(view, type, self->traits) || lacks_a_release(view, type))
    return false;
  const bool mixed = std::any_of(members.begin(), members.end(), [&](const auto& one) {
    return one.traits.version != self->traits.version;
  });
  const Orders& orders = view.table->orders;
  const auto named = [&](const std::vector<std::string>& names) {
    return std::binary_search(names.begin(), names.end(), view.status.self.name);
  };
  const bool pinned = std::any_of(orders.pins.begin(), orders.pins.end(),
                                  [&](const Pin& pin) { return pin.shard.type == type.name; });
  return !mixed && !pinned && !orders.suspended && !named(orders.cordoned) &&
         !named(orders.draining);
}

// Who has to come back, or be given up, before anybody may decide. Where more than half are heard,
// the others are about to agree on one.
std::string why_no_coordinator(const control::ControlStatus& status) {
  std::string silent;
  std::string down;
  std::size_t count = 0;
  for (const auto& member : status.members) {
    if (member.reach == failure::Reach::reachable) continue;
    const std::string& name = member.member.node.name;
    silent += (count == 0 ? "" : ", ") + name;
    down += (count == 0 ? "`shardbusctl down " : ", `shardbusctl down ") + name + "`";
    ++count;
  }
  if (count == 0 || 2 * count < status.members.size()) return "no coordinator is known";
  return silent + (count == 1 ? " is" : " are") + " unreachable and no majority can decide; " +
         down + " if " + (count == 1 ? "it is" : "they are") + " gone for good";
}

// The owner then keeps the shard under a new generation.
bool was_called_off(const TypeTable& before, const TypeTable& after) {
  for (std::size_t i = 0; i < std::min(before.entries.size(), after.entries.size()); ++i) {
    const TableEntry &was = before.entries[i], &is = after.entries[i];
    if (is.owner != kNoNode && is.owner == was.owner && is.generation != was.generation)
      return true;
  }
  return false;
}

}  // namespace

std::set<std::string> types_put_off(const ClusterView& before, const ClusterView& view) {
  if (before.table == view.table) return before.put_off;
  std::set<std::string> types;
  for (const HostedType& host : view.hosts) {
    const TypeTable* const was = find(*before.table, host.name);
    const TypeTable* const is = find(*view.table, host.name);
    if (was == nullptr || is == nullptr ||
        std::ranges::find(is->entries, view.status.self.key, &TableEntry::owner) !=
            is->entries.end())
      continue;
    if (before.put_off.contains(host.name) || was_called_off(*was, *is)) types.insert(host.name);
  }
  return types;
}

std::string why_not_ready(const ClusterView& view, std::uint32_t members) {
  const control::ControlStatus& status = view.status;
  if (!status.in_cluster) {
    return "not a member of a cluster yet" + (view.waits_for.empty() ? "" : ": " + view.waits_for);
  }
  if (status.coordinator == kNoNode) return why_no_coordinator(status);
  if (!status.counted) return "the member set is not agreed yet";
  const auto up =
      std::count_if(status.members.begin(), status.members.end(),
                    [](const auto& member) { return member.member.state == MemberState::up; });
  if (up < static_cast<std::ptrdiff_t>(members)) {
    return std::to_string(up) + " of " + std::to_string(members) + " members are up";
  }
  for (const auto& member : status.members) {
    if (member.member.node.key == status.self.key && member.member.state != MemberState::up) {
      return "this node is not up yet";
    }
  }
  if (!status.held_back.empty()) return status.held_back;
  if (!status.strict_waits.empty()) return status.strict_waits;
  if (!status.differs.empty()) return status.differs;
  if (!status.handoffs.empty()) {
    return std::to_string(status.handoffs.size()) + " shards are moving";
  }
  for (const HostedType& host : view.hosts) {
    // A rolling restart onto a new server has to get past this node.
    if (status.awaits_server && host.placement.persistence != Persistence::none) continue;
    const TypeTable* type = find(*view.table, host.name);
    if (type == nullptr) return "type " + host.name + " has no shards given out";
    if (!view.put_off.contains(host.name) && gets_shards(view, host) &&
        waits_for_share(*type, status.self.key)) {
      return "this node has no shard of " + host.name + " yet";
    }
  }
  for (const TypeTable& type : view.table->types) {
    std::size_t unowned = 0;
    for (std::size_t i = 0; i < type.entries.size(); ++i)
      unowned += type.entries[i].owner == kNoNode && in_use(type, i) ? 1 : 0;
    // A type that has lost its last host holds up nobody, even if tells keep some of its shards.
    const bool placing = unowned < type.shard_count + type.map.cuts.size() &&
                         std::ranges::binary_search(status.hosted_types, type.name);
    const bool hosted =
        placing || std::any_of(view.hosts.begin(), view.hosts.end(),
                               [&](const HostedType& host) { return host.name == type.name; });
    if (unowned > 0 && hosted) {
      return std::to_string(unowned) + " shards of " + type.name + " have no owner";
    }
  }
  return {};
}

void Readiness::update(std::shared_ptr<const ClusterView> view) {
  {
    const std::lock_guard lock(mutex_);
    view_ = std::move(view);
  }
  changed_.notify_all();
}

void Readiness::close() {
  {
    const std::lock_guard lock(mutex_);
    closed_ = true;
  }
  changed_.notify_all();
}

Status Readiness::wait(milliseconds timeout, std::uint32_t members,
                       const std::function<std::string()>& unsettled) const {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  std::unique_lock lock(mutex_);
  std::string why = "not started";
  for (;;) {
    if (closed_) return Status(Errc::stopped);
    const std::shared_ptr<const ClusterView> view = view_;
    if (view != nullptr) {
      lock.unlock();
      why = why_not_ready(*view, members);
      if (why.empty()) why = unsettled();
      if (why.empty()) return {};
      lock.lock();
    }
    if (std::chrono::steady_clock::now() >= deadline) return {Errc::timeout, why};
    // The data plane settles without a word; look again soon.
    changed_.wait_until(lock,
                        std::min(deadline, std::chrono::steady_clock::now() + milliseconds(20)));
  }
}

}  // namespace shardbus::runtime

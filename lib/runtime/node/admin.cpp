#include "runtime/node/admin.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <optional>

#include "base/hash.hpp"
#include "base/model/table.hpp"
#include "runtime/data/queue_admin.hpp"
#include "runtime/data/release_admin.hpp"
#include "runtime/node/admin_entities.hpp"
#include "runtime/node/admin_traffic.hpp"
#include "runtime/node/admin_workers.hpp"
#include "runtime/node/admin_writer.hpp"
#include "shardbus/codec.hpp"
#include "shardbus/version.hpp"
#include "transport/now.hpp"

namespace shardbus::runtime {
namespace {

struct TypeFilter {
  std::optional<std::string> type;
  MSGPACK_DEFINE_MAP(type)
};
struct EntityName {
  std::string type;
  std::string id;
  MSGPACK_DEFINE_MAP(type, id)
};

std::string_view state_name(MemberState state) {
  static constexpr std::array<std::string_view, 6> kNames{"joining", "up",   "leaving",
                                                          "exiting", "down", "removed"};
  return kNames[static_cast<std::size_t>(state)];
}

std::string_view region_name(RegionState state) {
  static constexpr std::array<std::string_view, 6> kNames{"none",    "owner",    "sending",
                                                          "forward", "incoming", "frozen"};
  return kNames[static_cast<std::size_t>(state)];
}

class AdminAnswers {
 public:
  AdminAnswers(const ClusterView& view, const LinkCounters& link, DataPlane& plane)
      : view_(view), link_(link), plane_(plane) {}

  void status();
  void members();
  void shards(const std::string& only);
  void owners(const std::string& only);
  Status where(const EntityName& entity);
  void load(const std::string& only);
  [[nodiscard]] std::string_view result() const { return out_.result(); }

 private:
  [[nodiscard]] std::string name_of(NodeKey node) const;
  [[nodiscard]] bool gone(NodeKey node) const;
  [[nodiscard]] bool stays(NodeKey node) const;
  void owner(NodeKey node);
  void generation(const Generation& generation);
  void cluster_entries();
  void data_entries(const DataStatus& data);

  const ClusterView& view_;
  const LinkCounters& link_;
  DataPlane& plane_;
  AdminWriter out_;
};

std::string AdminAnswers::name_of(NodeKey node) const {
  if (node == view_.status.self.key) return view_.status.self.name;
  for (const auto& member : view_.status.members) {
    if (member.member.node.key == node) return member.member.node.name;
  }
  const auto stranger = view_.status.strangers.find(node);
  if (stranger != view_.status.strangers.end()) return stranger->second;
  if (const NodeInfo* info = plane_.links().info(node)) return info->name;
  return "#" + std::to_string(node.value);
}

bool AdminAnswers::gone(NodeKey node) const {
  const auto& members = view_.status.members;
  return std::none_of(members.begin(), members.end(), [node](const auto& member) {
    return member.member.node.key == node && member.reach != failure::Reach::dead;
  });
}

// A drain leaves a type without a host while its worker changes nodes, and is not over by then.
bool AdminAnswers::stays(NodeKey node) const {
  return !gone(node) && !std::ranges::binary_search(view_.table->orders.draining, name_of(node));
}

void AdminAnswers::owner(NodeKey node) {
  if (node == kNoNode) return out_.nil();
  out_.value(std::string_view(name_of(node) + (gone(node) ? " (gone)" : "")));
}

void AdminAnswers::generation(const Generation& generation) {
  if (!generation.known()) return out_.nil();
  out_.array(3);
  out_.value(generation.term.value);
  out_.value(std::string_view(name_of(generation.claimant)));
  out_.value(generation.counter);
}

void AdminAnswers::cluster_entries() {
  const control::ControlStatus& status = view_.status;
  std::uint64_t up = 0;
  std::uint64_t unreachable = 0;
  std::string_view state = status.in_cluster ? "up" : "joining";
  for (const auto& member : status.members) {
    up += member.member.state == MemberState::up ? 1 : 0;
    unreachable += member.reach == failure::Reach::reachable ? 0 : 1;
    if (member.member.node.key == status.self.key) state = state_name(member.member.state);
  }
  static constexpr std::array<std::string_view, 3> kAuthority{"none", "evidence", "full"};
  out_.entry("node", status.self.name);
  out_.entry("key", status.self.key.value);
  out_.entry("incarnation", status.self.incarnation);
  out_.entry("state", state);
  out_.entry("cluster_id", status.cluster_id);
  out_.entry("term", status.term.value);
  out_.value(std::string_view("coordinator"));
  owner(status.coordinator);
  out_.entry("authority", kAuthority[static_cast<std::size_t>(status.authority)]);
  out_.entry("evidence", status.evidence);
  out_.entry("version", kVersion);
  out_.entry("listen", status.self.front);
  out_.entry("peer", status.self.peer);
  out_.entry("gossip", status.self.gossip);
  out_.entry("members", static_cast<std::uint64_t>(status.members.size()));
  out_.entry("up", up);
  out_.entry("unreachable", unreachable);
  out_.entry("min_members", std::uint64_t{status.min_members});
  out_.entry("held_back", status.held_back);
  out_.entry("downing", status.downing);
  out_.entry("moves_open", static_cast<std::uint64_t>(status.handoffs.size()));
}

void AdminAnswers::data_entries(const DataStatus& data) {
  out_.entry("shards_owned", data.shards_owned);
  out_.entry("entities", data.entities);
  out_.entry("sessions", data.sessions);
  out_.entry("pending_asks", data.pending_asks);
}

void AdminAnswers::status() {
  const DataStatus data = plane_.inspect().status();
  std::string why = why_not_ready(view_, 1);
  if (why.empty()) why = data.unsettled;
  out_.map(30);
  cluster_entries();
  data_entries(data);
  out_.entry("cluster", plane_.config().cluster);
  out_.entry("uptime_ms", static_cast<std::uint64_t>(plane_.inspect().uptime().count()));
  out_.entry("ready", why.empty());
  out_.entry("why", why);
  out_.value(std::string_view("founded_anew_ms"));
  if (view_.founded_anew == kNever) {
    out_.nil();
  } else {
    const auto ago =
        std::chrono::duration_cast<milliseconds>(transport::now() - view_.founded_anew);
    out_.value(static_cast<std::uint64_t>(ago.count()));
  }
  out_.value(std::string_view("counters"));
  out_.map(data.counters.size() + 3);
  out_.entry("poll_net_catches", link_.net_catches);
  out_.entry("link_inbox", link_.inbox);
  out_.entry("link_inbox_limit", link_.inbox_limit);
  for (const auto& [name, count] : data.counters) out_.entry(name, count);
}

void AdminAnswers::members() {
  const control::ControlStatus& status = view_.status;
  std::uint64_t oldest = UINT64_MAX;
  for (const auto& member : status.members) oldest = std::min(oldest, member.member.age);
  const Orders& orders = view_.table->orders;
  const auto named = [](const std::vector<std::string>& names, const std::string& name) {
    return std::binary_search(names.begin(), names.end(), name);
  };
  out_.array(status.members.size());
  for (const auto& member : status.members) {
    const NodeInfo& node = member.member.node;
    out_.map(19);
    out_.entry("name", node.name);
    out_.entry("key", node.key.value);
    out_.entry("incarnation", node.incarnation);
    out_.entry("state", state_name(member.member.state));
    out_.entry("reachable", member.reach == failure::Reach::reachable);
    out_.entry("phi", member.phi);
    out_.entry("age", member.member.age);
    out_.entry("front", node.front);
    out_.entry("peer", node.peer);
    out_.entry("gossip", node.gossip);
    out_.entry("oldest", member.member.age == oldest);
    out_.entry("coordinator", node.key == status.coordinator);
    out_.entry("self", node.key == status.self.key);
    out_.entry("zone", member.traits.zone);
    out_.value(std::string_view("roles"));
    out_.array(member.traits.roles.size());
    for (const std::string& role : member.traits.roles) out_.value(std::string_view(role));
    out_.entry("capacity", std::uint64_t{member.traits.capacity});
    out_.entry("version", member.traits.version);
    out_.entry("cordoned", named(orders.cordoned, node.name));
    out_.entry("draining", named(orders.draining, node.name));
  }
}

void AdminAnswers::shards(const std::string& only) {
  std::size_t count = 0;
  const auto wanted = [&](const TypeTable& type) { return only.empty() || type.name == only; };
  for (const TypeTable& type : view_.table->types) count += wanted(type) ? 1 : 0;
  out_.array(count);
  for (const TypeTable& type : view_.table->types) {
    if (!wanted(type)) continue;
    const Type* local = plane_.parts().shards.find_type(type.name);
    out_.map(3);
    out_.entry("type", type.name);
    out_.entry("shard_count", type.shard_count);
    out_.value(std::string_view("shards"));
    const std::size_t slots = slots_of(type.map, type.shard_count);
    // Released programs take an owner for a host, but such an owner only keeps waiting tells.
    const bool unhosted = plane_.parts().context.durable_types.contains(type.name) &&
                          is_unhosted(plane_.parts().catalog, type.name);
    out_.array(slots);
    for (std::size_t i = 0; i < slots; ++i) {
      out_.array(4);
      out_.value(static_cast<std::uint64_t>(i));
      owner(unhosted && stays(type.entries[i].owner) ? kNoNode : type.entries[i].owner);
      generation(type.entries[i].generation);
      const bool known = local != nullptr && i < local->shards.size();
      const RegionState state = known ? local->shards[i].region.state() : RegionState::none;
      out_.value(in_use(type, i) ? std::string_view(region_name(state)) : "unused");
    }
  }
}

// What moves of the shards of this node would take along.
void AdminAnswers::load(const std::string& only) {
  const std::vector<ShardLoad> loads = plane_.inspect().loads(only);
  out_.array(loads.size());
  for (const ShardLoad& one : loads) {
    out_.array(4);
    out_.value(std::string_view(one.shard.type));
    out_.value(one.shard.shard.value);
    out_.value(one.entities);
    out_.value(one.bytes);
  }
}

void AdminAnswers::owners(const std::string& only) {
  std::map<NodeKey, std::size_t> index;
  std::vector<std::string> names;
  for (const auto& one : view_.status.members) {
    if (one.reach == failure::Reach::dead) continue;
    index[one.member.node.key] = names.size();
    names.push_back(one.member.node.name);
  }
  const auto wanted = [&](const TypeTable& type) { return only.empty() || type.name == only; };
  out_.map(2);
  out_.entry("nodes", names);
  out_.value(std::string_view("types"));
  out_.array(static_cast<std::size_t>(std::ranges::count_if(view_.table->types, wanted)));
  for (const TypeTable& type : view_.table->types) {
    if (!wanted(type)) continue;
    const std::uint32_t slots = slots_of(type.map, type.shard_count);
    std::vector<std::uint32_t> unused;
    for (std::uint32_t i = type.shard_count; i < slots; ++i) {
      if (!in_use(type, i)) unused.push_back(i);
    }
    out_.map(unused.empty() ? 2 : 3);
    out_.entry("type", type.name);
    if (!unused.empty()) out_.entry("unused", unused);
    out_.value(std::string_view("owners"));
    out_.array(slots);
    for (std::uint32_t i = 0; i < slots; ++i) {
      const auto found = index.find(type.entries[i].owner);
      found == index.end() ? out_.nil() : out_.value(found->second);
    }
  }
}

Status AdminAnswers::where(const EntityName& entity) {
  const Type* type = plane_.parts().shards.find_type(entity.type);
  const std::string_view tag = hash_tag(entity.id);
  std::array<char, 17> hash{};
  std::snprintf(hash.data(), hash.size(), "%016llx", static_cast<unsigned long long>(fnv1a64(tag)));
  const CustomPartitioner* const custom = type == nullptr ? nullptr : type->info->partitioner;
  out_.map(type == nullptr ? 4 : (custom == nullptr ? 8 : 9));
  out_.entry("type", entity.type);
  out_.entry("hash", hash.data());
  out_.value(std::string_view("tag"));
  out_.bytes(tag);
  if (type == nullptr) {
    out_.entry("why", "no node of the cluster hosts this type");
    return {};
  }
  const Result<ShardId> found = type->info->partition(entity.id);
  if (!found) return found.error();
  const ShardId shard = *found;
  if (custom != nullptr) out_.entry("partitioner", custom->id);
  const core::Route& route = type->shards[shard.value].route;
  out_.entry("shard", shard.value);
  out_.entry("shard_count", type->shard_count);
  out_.value(std::string_view("owner"));
  owner(route.owner());
  out_.value(std::string_view("generation"));
  generation(route.generation());
  std::string why = custom != nullptr ? "the custom partitioner gives the shard; "
                                      : "shard = fnv1a64(tag) mod shard_count; ";
  if (shard.value >= type->shard_count) {
    why = "fnv1a64(tag) mod shard_count is " + std::to_string(type->info->root_of(shard).value) +
          ", and the partition map gives the shard; ";
  }
  if (route.owner() == kNoNode) {
    const bool hosted = plane_.parts().catalog.known(type->name) != nullptr;
    why +=
        hosted ? "the shard has no owner now, messages wait" : no_worker_hosts(type->name).text();
  } else if (!route.may_send()) {
    why += "the shard has just moved, this node waits for its fence";
  } else {
    why += "the table of term " + std::to_string(view_.table->version.term.value) +
           " gives the shard to this owner";
  }
  out_.entry("why", why);
  return {};
}

void answer_when_remembered(DataPlane& plane, const ReplyAddress& to) {
  const auto done = [&plane, to](const Status& written) {
    plane.answer(to, {written.code(), written.text(), written ? "\xc0" : ""});
  };
  plane.parts().storage == nullptr ? done({}) : plane.parts().storage->flush(done);
}

}  // namespace

void answer_admin(const AdminCall& call, const ClusterView& view, const LinkCounters& link,
                  DataPlane& plane) {
  const ReplyAddress to{call.asker.value, call.slot};
  AdminAnswers answers(view, link, plane);
  const auto bad = [&](const Status& error) { plane.answer(to, ReplyView::of(error)); };
  if (call.method == "status") {
    answers.status();
  } else if (call.method == "members") {
    answers.members();
  } else if (call.method == "shards") {
    const auto filter = unpack<TypeFilter>(call.payload);
    if (!filter) return bad(filter.error());
    answers.shards(filter->type.value_or(""));
  } else if (call.method == "load") {
    const auto filter = unpack<TypeFilter>(call.payload);
    if (!filter) return bad(filter.error());
    answers.load(filter->type.value_or(""));
  } else if (call.method == "where") {
    const auto entity = unpack<EntityName>(call.payload);
    if (!entity) return bad(entity.error());
    if (const Status found = answers.where(*entity); !found) return bad(found);
  } else if (call.method == "owners") {
    const auto filter = unpack<TypeFilter>(call.payload);
    if (!filter) return bad(filter.error());
    answers.owners(filter->type.value_or(""));
  } else if (call.method == "entities") {
    return answer_result(plane, to, admin_entities(call.payload, plane));
  } else if (call.method == "move_faults") {
    return answer_result(plane, to, admin_move_faults(call.payload, plane));
  } else if (call.method == "flush_remembered") {
    return answer_when_remembered(plane, to);
  } else if (call.method == "stats") {
    return answer_result(plane, to, admin_stats(plane));
  } else if (call.method == "workers") {
    return answer_result(plane, to, admin_workers(plane));
  } else if (call.method == "failures") {
    return answer_result(plane, to, admin_failures(plane));
  } else if (call.method == "entity") {
    return answer_result(plane, to, admin_entity(call.payload, plane));
  } else if (call.method == "traffic") {
    return answer_result(plane, to, admin_traffic(call.payload, plane));
  } else if (call.method == "latency") {
    return answer_result(plane, to, admin_latency(call.payload, plane));
  } else if (call.method == "queues") {
    return answer_result(plane, to, describe_queues(plane.parts()));
  } else if (call.method == "give_up_queued") {
    const auto filter = unpack<TypeFilter>(call.payload);
    if (!filter) return bad(filter.error());
    return give_up_queued(plane.parts(), filter->type.value_or(""), to);
  } else if (is_release_method(call.method)) {
    return answer_release_method(plane.parts(), call.method, call.payload, to);
  } else if (answer_subscription_method(plane, call.method, call.payload, to)) {
    return;
  } else if (call.method == "metrics") {
    return answer_result(plane, to, admin_metrics(plane));
  } else {
    return plane.answer(
        to,
        {Errc::no_such_method,
         "$node has status, members, shards, where, load, latency, down, order, plan, "
         "database_plan, flush_remembered, queues, give_up_queued, "
         "moves, move_faults, history, owners, entities, entity, stats, traffic, metrics, events, "
         "releases, describe, check_release, retire_release, subscriptions, parked_sources, "
         "backlog, confirm_subscription, change_subscription, "
         "workers, failures, deduplicates, partitions, repartition, query, stored_ids and store_*",
         {}});
  }
  plane.answer(to, {Errc::ok, {}, answers.result()});
}

void answer_result(DataPlane& plane, const ReplyAddress& to, const Result<std::string>& result) {
  if (result) return plane.answer(to, {Errc::ok, {}, *result});
  plane.answer(to, ReplyView::of(result.error()));
}

Result<DownArguments> admin_down(std::string_view payload) {
  return unpack<DownArguments>(payload);
}

}  // namespace shardbus::runtime

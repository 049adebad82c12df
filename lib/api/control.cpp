#include "shardbus/control.hpp"

#include <algorithm>

#include "api/admin_client.hpp"
#include "shardbus/entity_ref.hpp"

namespace shardbus {
namespace {

using detail::AdminClient;
using detail::AdminReply;
using detail::AdminValue;

// The arguments of all queries here; each method ignores the keys of the others.
struct ControlQuery {
  std::string type;
  std::string id{};
  std::optional<std::string> after{};
  std::uint32_t limit = 0;
  MSGPACK_DEFINE_MAP(type, id, after, limit)
};

std::string living_owner(const AdminValue& owner) {
  const std::string name = owner.text();
  return name.ends_with(" (gone)") ? std::string() : name;
}

[[noreturn]] void throw_unknown_type(const AdminClient& admin, const std::string& type) {
  (void)admin.members();  // not_ready is the better explanation where it applies
  throw ResultError({Errc::no_such_type, "no node hosts the type '" + type + "'"});
}

ActiveEntityPage merge_pages(const AdminClient& admin, const ControlQuery& query) {
  std::map<std::string, std::string> nodes_by_id;
  bool known = false;
  bool more = false;
  for (const detail::AdminMember& member : admin.members()) {
    try {
      const AdminReply reply = admin.ask(member.name, "entities", pack(query));
      for (const AdminValue& id : reply["ids"].items()) nodes_by_id[id.text()] = member.name;
      known = true;
      more = more || reply["more"].as<bool>() || nodes_by_id.size() > query.limit;
      while (nodes_by_id.size() > query.limit) nodes_by_id.erase(std::prev(nodes_by_id.end()));
    } catch (const ResultError& error) {
      if (error.status().code() != Errc::no_such_type) throw;
    }
  }
  if (!known) throw_unknown_type(admin, query.type);
  ActiveEntityPage page;
  for (const auto& [id, node] : nodes_by_id) page.entities.push_back({id, node});
  if (more && !page.entities.empty()) page.next = page.entities.back().id;
  return page;
}

ClusterNodeStats node_stats(const AdminClient& admin, const std::string& node) {
  const AdminReply status = admin.ask(node, "status");
  const AdminReply stats = admin.ask(node, "stats");
  ClusterNodeStats out;
  out.node = node;
  out.ready = status["ready"].as<bool>();
  out.uptime = milliseconds(status["uptime_ms"].number());
  out.shards_owned = status["shards_owned"].number();
  out.sessions = status["sessions"].number();
  out.pending_asks = status["pending_asks"].number();
  out.counters = status["counters"].as<decltype(out.counters)>();
  for (const AdminValue& one : stats["types"].items()) {
    out.types.push_back({one["type"].text(), one["active"].number(), one["queued"].number(),
                         one["running"].number(), one["activations"].number(),
                         one["passivations"].number(), one["restarts"].number()});
  }
  return out;
}

}  // namespace

Result<ShardAllocation> ClusterControl::owner_for(const std::string& type,
                                                  const std::string& id) const {
  return detail::as_result([&] {
    const AdminClient admin(via_, timeout_);
    const AdminReply where = admin.ask("", "where", pack(ControlQuery{type, id}));
    if (where["shard"].nil()) throw_unknown_type(admin, type);
    return ShardAllocation{type, where["shard"].as<std::uint32_t>(), living_owner(where["owner"])};
  });
}

Result<std::vector<ShardAllocation>> ClusterControl::allocations(const std::string& type) const {
  return detail::as_result([&] {
    const AdminClient admin(via_, timeout_);
    const AdminReply types = admin.ask("", "owners", pack(ControlQuery{type}));
    const auto names = types["nodes"].as<std::vector<std::string>>();
    std::vector<ShardAllocation> all;
    for (const AdminValue& one : types["types"].items()) {
      std::uint32_t shard = 0;
      for (const AdminValue& owner : one["owners"].items()) {
        const bool owned = !owner.nil() && owner.number() < names.size();
        all.push_back({one["type"].text(), shard++, owned ? names[owner.number()] : ""});
      }
    }
    if (all.empty() && !type.empty()) throw_unknown_type(admin, type);
    return all;
  });
}

Result<ActiveEntityPage> ClusterControl::entities(const std::string& type,
                                                  const std::optional<std::string>& after,
                                                  std::uint32_t limit) const {
  return detail::as_result([&] { return merge_pages({via_, timeout_}, {type, "", after, limit}); });
}

Result<std::vector<ShardHandoff>> ClusterControl::handoffs() const {
  return detail::as_result([&] {
    const AdminClient admin(via_, timeout_);
    const auto members = admin.members();
    const auto coordinator = std::ranges::find_if(members, &detail::AdminMember::coordinator);
    const AdminReply moves =
        admin.ask(coordinator == members.end() ? "" : coordinator->name, "moves");
    if (!moves["decides"].as<bool>())
      throw ResultError({Errc::not_ready, "the cluster has no coordinator now; try again"});
    std::vector<ShardHandoff> open;
    for (const AdminValue& one : moves["open"].items()) {
      if (one["kind"].text() == "home") continue;
      open.push_back({one["type"].text(), one["shard"].as<std::uint32_t>(), one["from"].text(),
                      one["to"].text(), one["why"].text(), milliseconds(one["for_ms"].number())});
    }
    return open;
  });
}

Result<std::vector<ClusterNodeStats>> ClusterControl::stats(const std::string& node) const {
  return detail::as_result([&] {
    const AdminClient admin(via_, timeout_);
    if (!node.empty()) return std::vector{node_stats(admin, node)};
    std::vector<ClusterNodeStats> all;
    for (const auto& member : admin.members()) all.push_back(node_stats(admin, member.name));
    return all;
  });
}

Result<std::uint32_t> detail::shard_id(std::shared_ptr<Messenger> via, const std::string& type,
                                       const std::string& id, milliseconds timeout) {
  const auto found = ClusterControl(std::move(via), timeout).owner_for(type, id);
  if (!found) return found.error();
  return found->shard;
}

}  // namespace shardbus

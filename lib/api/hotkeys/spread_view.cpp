#include "api/hotkeys/spread_view.hpp"

#include <algorithm>

namespace shardbus::detail {
namespace {

struct TypeQuery {
  std::string type;
  MSGPACK_DEFINE_MAP(type)
};

struct CopyQuery {
  std::string type, id;
  MSGPACK_DEFINE_MAP(type, id)
};

// By shard; empty where there is no living owner.
std::vector<std::string> owners_known_to(const AdminClient& admin, const std::string& node,
                                         const std::string& type) {
  std::vector<std::string> owners;
  try {
    const AdminReply reply = admin.ask(node, "owners", pack(TypeQuery{type}));
    const auto names = reply["nodes"].as<std::vector<std::string>>();
    for (const AdminValue& one : reply["types"].items()) {
      for (const AdminValue& owner : one["owners"].items()) {
        const bool owned = !owner.nil() && owner.number() < names.size();
        owners.push_back(owned ? names[owner.number()] : "");
      }
    }
  } catch (const ResultError& error) {
    if (error.status().code() != Errc::version_mismatch) throw;
    const AdminReply reply = admin.ask(node, "shards", pack(TypeQuery{type}));  // 0.1.0
    for (const AdminValue& one : reply.items()) {
      for (const AdminValue& shard : one["shards"].items()) {
        const std::string name = shard.items().at(1).text();
        owners.push_back(name.ends_with(" (gone)") ? "" : name);
      }
    }
  }
  if (owners.empty()) throw ResultError({Errc::no_such_type, "no node hosts '" + type + "'"});
  return owners;
}

}  // namespace

std::vector<std::uint32_t> current_shards(const AdminClient& admin, const Copies& copies) {
  std::vector<std::uint32_t> shards = copies.shards;
  for (std::size_t copy = 0; copy < shards.size(); ++copy) {
    const AdminReply where = admin.ask("", "where", pack(CopyQuery{copies.type, copies.ids[copy]}));
    if (where["shard"].nil()) continue;
    const auto shard = where["shard"].as<std::uint32_t>();
    if (shard >= where["shard_count"].as<std::uint32_t>()) shards[copy] = shard;
  }
  return shards;
}

SpreadView read_spread(const AdminClient& admin, const Copies& copies,
                       const std::vector<std::uint32_t>& shards) {
  const Status undecided(Errc::not_ready, "the cluster has no coordinator");
  SpreadView view;
  for (const AdminMember& member : admin.members()) {
    if (member.coordinator) view.coordinator = member.name;
  }
  if (view.coordinator.empty()) throw ResultError(undecided);
  const AdminReply members = admin.ask(view.coordinator, "members");
  for (const AdminValue& one : members.items()) {
    if (one["state"].text() == "up" && one["reachable"].as<bool>() && !one["draining"].as<bool>())
      view.usable.insert(one["name"].text());
    if (one["cordoned"].as<bool>()) view.cordoned.insert(one["name"].text());
  }
  const auto owners = owners_known_to(admin, view.coordinator, copies.type);
  const auto local = owners_known_to(admin, "", copies.type);
  view.hosting.insert(owners.begin(), owners.end());
  for (std::size_t copy = 0; copy < copies.ids.size(); ++copy) {
    const std::uint32_t shard = shards[copy];
    if (shard >= std::min(owners.size(), local.size())) {
      throw ResultError({Errc::invalid_argument, "the type has " + std::to_string(owners.size()) +
                                                     " shards; give the key that shard count"});
    }
    view.copies.push_back({copies.ids[copy], shard, owners[shard], {}});
    view.settled = view.settled && local[shard] == owners[shard];
  }
  // After the owners, so that a move that another client ordered is never seen without its pin.
  const AdminReply moves = admin.ask(view.coordinator, "moves");
  if (!moves["decides"].as<bool>()) throw ResultError(undecided);
  const auto copy_in = [&](const AdminValue& entry) {
    if (entry["type"].text() != copies.type) return view.copies.end();
    return std::ranges::find(view.copies, entry["shard"].number(), &CopyPlacement::shard);
  };
  for (const AdminValue& pin : moves["pins"].items()) {
    ++view.pins;
    if (const auto copy = copy_in(pin); copy != view.copies.end())
      copy->pinned_to = pin["node"].text();
  }
  for (const AdminValue& move : moves["open"].items()) {
    view.settled = view.settled && copy_in(move) == view.copies.end();
  }
  return view;
}

}  // namespace shardbus::detail

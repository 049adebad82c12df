#include "runtime/node/admin_partitions.hpp"

#include <algorithm>
#include <array>

#include "base/model/text.hpp"
#include "runtime/node/admin_writer.hpp"
#include "shardbus/codec.hpp"
#include "wire/limits.hpp"
#include "wire/text.hpp"

namespace shardbus::runtime {
namespace {

using coordinator::MapChange;

struct RepartitionArguments {
  std::string order;
  std::string type;
  std::optional<std::uint32_t> shard;
  std::string id;
  bool dry_run = false;
  std::string actor;
  MSGPACK_DEFINE_MAP(order, type, shard, id, dry_run, actor)
};
struct PartitionsArguments {
  std::optional<std::string> type;
  MSGPACK_DEFINE_MAP(type)
};

// In the order of OrderKind, from `split`.
constexpr std::array<std::string_view, 4> kMapOrders{"split", "merge", "isolate", "release"};
constexpr auto kFirstMapOrder = static_cast<std::size_t>(coordinator::OrderKind::split);

Result<coordinator::Order> read_map_order(const std::string& payload) {
  const auto given = unpack<RepartitionArguments>(payload);
  if (!given) return given.error();
  const auto* const name = std::ranges::find(kMapOrders, given->order);
  if (name == kMapOrders.end())
    return Status(Errc::invalid_argument, "order must be split, merge, isolate or release");
  const auto kind = static_cast<coordinator::OrderKind>(
      kFirstMapOrder + static_cast<std::size_t>(name - kMapOrders.begin()));
  const bool by_id = kind >= coordinator::OrderKind::isolate;
  if (!by_id && !given->shard)
    return Status(Errc::invalid_argument, given->order + " needs a shard");
  if (by_id && (given->id.empty() || given->id.size() > wire::kEntityIdBytesMax)) {
    return Status(Errc::invalid_argument,
                  "the id has " + std::to_string(given->id.size()) + " bytes; allowed: 1 to 256");
  }
  if (given->actor.size() > wire::kActorBytesMax || !wire::valid_utf8(given->actor)) {
    return Status(Errc::invalid_argument, "actor is " + std::to_string(given->actor.size()) +
                                              " bytes long; allowed: up to 64 of UTF-8");
  }
  return coordinator::Order{kind,
                            {},
                            {given->type, ShardId{given->shard.value_or(0)}},
                            {},
                            given->actor,
                            by_id ? given->id : "",
                            given->dry_run};
}

void pack_owner(AdminWriter& out, const control::ControlPlane& plane, NodeKey node) {
  node == kNoNode ? out.nil() : out.value(std::string_view(plane.name_of(node)));
}

void pack_isolated_key(AdminWriter& out, const std::string& key) {
  out.value(std::string_view("key"));
  if (key.empty()) return out.nil();
  wire::valid_utf8(key) ? out.value(std::string_view(key)) : out.bytes(key);
}

void pack_map_change(AdminWriter& out, const control::ControlPlane& plane,
                     const MapChange& change) {
  static constexpr std::array kPhases{"planned",    "gathering", "preparing", "changing",
                                      "publishing", "done",      "failed"};
  std::string scratch;
  out.map(12);
  out.entry("change", change.ticket.known() ? to_text(change.ticket) : "");
  out.entry("order", kMapOrders.at(static_cast<std::size_t>(change.kind) - kFirstMapOrder));
  out.entry("type", change.type);
  out.entry("from", change.from.value);
  out.entry("to", change.to.value);
  pack_isolated_key(out, change.key);
  out.value(std::string_view("source"));
  pack_owner(out, plane, change.source);
  out.value(std::string_view("node"));
  pack_owner(out, plane, change.node);
  out.entry("version", change.version);
  out.entry("state", kPhases.at(static_cast<std::size_t>(change.phase)));
  out.entry("failure", wire::clean_text(change.failure, scratch));
  out.entry("actor", change.actor);
}

void pack_partitions(AdminWriter& out, const control::ControlPlane& plane, const TypeTable& type) {
  out.map(5);
  out.entry("type", type.name);
  out.entry("shard_count", type.shard_count);
  out.entry("version", type.map.version);
  out.entry("settled", type.unsettled.empty());
  out.value(std::string_view("shards"));
  out.array(type.map.cuts.size());
  for (const Cut& cut : type.map.cuts) {
    out.map(5);
    out.entry("shard", cut.shard.value);
    out.entry("root", cut.root.value);
    out.entry("parent", cut.parent.value);
    pack_isolated_key(out, cut.key);
    out.value(std::string_view("owner"));
    pack_owner(out, plane, type.entries.at(cut.shard.value).owner);
  }
}

Result<std::string> repartition(const std::string& payload, Time now,
                                control::ControlPlane& plane) {
  const Result<coordinator::Order> order = read_map_order(payload);
  if (!order) return order.error();
  const coordinator::Ordered answer = plane.order(now, *order);
  if (!answer.change) return Status(answer.code, answer.text);
  AdminWriter out;
  pack_map_change(out, plane, *answer.change);
  return std::string(out.result());
}

Result<std::string> partitions(const std::string& payload, const control::ControlPlane& plane) {
  const auto given = unpack<PartitionsArguments>(payload);
  if (!given) return given.error();
  const auto shown = [&](const TypeTable& type) {
    return given->type ? type.name == *given->type : type.map.version > 0;
  };
  AdminWriter out;
  out.map(2);
  out.value(std::string_view("types"));
  out.array(static_cast<std::size_t>(std::ranges::count_if(plane.table().types, shown)));
  for (const TypeTable& type : plane.table().types) {
    if (shown(type)) pack_partitions(out, plane, type);
  }
  std::vector<MapChange> changes;
  if (plane.authority() != Authority::none) changes = plane.map_changes();
  std::erase_if(changes, [&](const MapChange& one) {
    return given->type ? one.type != *given->type : one.phase >= MapChange::Phase::done;
  });
  out.value(std::string_view("changes"));
  out.array(changes.size());
  for (const MapChange& change : changes) pack_map_change(out, plane, change);
  return std::string(out.result());
}

}  // namespace

std::optional<Result<std::string>> answer_partitions(const AdminCall& call, Time now,
                                                     control::ControlPlane& plane) {
  if (call.method == "repartition") return repartition(call.payload, now, plane);
  if (call.method == "partitions") return partitions(call.payload, plane);
  return std::nullopt;
}

}  // namespace shardbus::runtime

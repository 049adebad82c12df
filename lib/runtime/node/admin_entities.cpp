#include "runtime/node/admin_entities.hpp"

#include <optional>

#include "runtime/node/admin_writer.hpp"
#include "shardbus/codec.hpp"

namespace shardbus::runtime {
namespace {

constexpr std::uint32_t kEntityPageMax = 1000;  // fits a frame

struct PageArguments {
  std::string type;
  std::optional<std::string> after;
  std::optional<std::uint32_t> limit;
  MSGPACK_DEFINE_MAP(type, after, limit)
};

struct EntityArguments {
  std::string type;
  std::string id;
  MSGPACK_DEFINE_MAP(type, id)
};

struct FaultArguments {
  std::uint64_t after = 0;
  MSGPACK_DEFINE_MAP(after)
};

}  // namespace

Result<std::string> admin_entities(std::string_view payload, DataPlane& plane) {
  const auto given = unpack<PageArguments>(payload);
  if (!given) return given.error();
  const std::uint32_t limit = given->limit.value_or(kEntityPageMax);
  if (limit == 0 || limit > kEntityPageMax) {
    return Status(Errc::invalid_argument,
                  "limit is " + std::to_string(limit) + "; allowed: 1 to 1000");
  }
  if (plane.parts().shards.find_type(given->type) == nullptr)
    return Status(Errc::no_such_type, given->type);
  std::vector<std::string> ids = plane.inspect().entity_ids(given->type, given->after, limit + 1);
  const bool more = ids.size() > limit;
  if (more) ids.pop_back();
  AdminWriter out;
  out.map(2);
  out.entry("more", more);
  out.value(std::string_view("ids"));
  out.array(ids.size());
  for (const std::string& id : ids) out.bytes(id);
  return std::string(out.result());
}

Result<std::string> admin_entity(std::string_view payload, DataPlane& plane) {
  const auto given = unpack<EntityArguments>(payload);
  if (!given) return given.error();
  const Type* const type = plane.parts().shards.find_type(given->type);
  if (type == nullptr) return Status(Errc::no_such_type, given->type);
  const EntityActivity activity = plane.inspect().activity(*type->info, given->id);
  AdminWriter out;
  out.map(3);
  out.entry("active", activity.active);
  out.entry("queued", activity.queued);
  out.entry("running", activity.running);
  return std::string(out.result());
}

Result<std::string> admin_move_faults(std::string_view payload, DataPlane& plane) {
  const auto given = unpack<FaultArguments>(payload);
  if (!given) return given.error();
  const auto wanted = [&](const MoveFault& fault) { return fault.serial > given->after; };
  const std::deque<MoveFault>& faults = plane.inspect().move_faults().recent();
  AdminWriter out;
  out.array(static_cast<std::size_t>(std::ranges::count_if(faults, wanted)));
  for (const MoveFault& fault : faults) {
    if (!wanted(fault)) continue;
    out.map(5);
    out.entry("serial", fault.serial);
    out.entry("type", fault.shard.type);
    out.entry("shard", fault.shard.shard.value);
    out.entry("refused", fault.refused);
    out.entry("text", fault.text);
  }
  return std::string(out.result());
}

std::string admin_stats(DataPlane& plane) {
  const std::vector<TypeStats> types = plane.inspect().type_stats();
  AdminWriter out;
  out.map(2);
  out.entry("node", plane.config().self.name);
  out.value(std::string_view("types"));
  out.array(types.size());
  for (const TypeStats& one : types) {
    out.map(7);
    out.entry("type", one.type);
    out.entry("active", one.active);
    out.entry("queued", one.queued);
    out.entry("running", one.running);
    out.entry("activations", one.activations);
    out.entry("passivations", one.passivations);
    out.entry("restarts", one.restarts);
  }
  return std::string(out.result());
}

}  // namespace shardbus::runtime

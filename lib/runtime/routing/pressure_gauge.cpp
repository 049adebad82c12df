#include "runtime/routing/pressure_gauge.hpp"

#include <algorithm>

namespace shardbus::runtime {

bool PressureGauge::any_full() const {
  const QueueSize limit = context_.buffer_limit();
  return context_.memory_full || links_.any_full() || held_.amount().reaches(limit) ||
         context_.parked_bytes >= limit.bytes || entities_.table.any_reaches(limit);
}

Shard* PressureGauge::find(std::string_view type, std::string_view id) {
  Type* const known = shards_.find_type(type);
  if (known == nullptr) return nullptr;
  const std::optional<ShardId> shard = known->info->find_shard(id);
  return shard ? &known->shards[shard->value] : nullptr;
}

Pressure PressureGauge::read(std::string_view type, std::string_view id, Source source,
                             Pressure before) {
  const Shard* const shard = find(type, id);
  Pressure level = source == Source::here ? of_route(shard, type, id) : Pressure::none;
  if (context_.memory_full) level = std::max(level, Pressure::full);
  if (shard == nullptr) return level;
  const core::Region& region = shard->region;
  level = std::max(level, of_region(*shard, type, id, source));
  if (region.owns() && shard->entities != nullptr) {
    level = std::max(level, entities_.admission.pressure(*shard->entities, id));
  }
  const bool moves = region.stopping() || region.state() == RegionState::sending ||
                     region.state() == RegionState::incoming ||
                     (source == Source::here && shard->route.fence_id() != 0);
  return moves ? std::max(level, before) : level;
}

Pressure PressureGauge::on_the_way(std::string_view type, std::string_view id) {
  const Shard* const shard = find(type, id);
  const Pressure level = of_route(shard, type, id);
  if (shard == nullptr || shard->route.via() != context_.self()) return level;
  return std::max(level, of_region(*shard, type, id, Source::here));
}

Pressure PressureGauge::of_route(const Shard* shard, std::string_view type, std::string_view id) {
  const bool open = shard != nullptr && shard->held.empty() && shard->route.may_send();
  if (open && shard->route.via() == context_.self()) return Pressure::none;
  if (open && links_.takes(shard->route.via())) {
    return links_.pressure(shard->route.via(), type, id, Links::Reports::all);
  }
  return pressure_of(held_.amount(), context_.buffer_limit());
}

Pressure PressureGauge::of_region(const Shard& shard, std::string_view type, std::string_view id,
                                  Source source) {
  const core::Region& region = shard.region;
  if (!region.takes()) return Pressure::none;
  const QueueSize limit = context_.buffer_limit();
  Pressure level = Pressure::none;
  if (region.parked() > 0) level = pressure_of({region.parked(), context_.parked_bytes}, limit);
  if (!region.passes() && region.state() != RegionState::sending) return level;
  // Two nodes that have swapped shards could keep each other's reports of a whole type alive.
  const Links::Reports reports =
      source == Source::peer ? Links::Reports::of_entities : Links::Reports::all;
  return std::max({level, pressure_of(links_.streams(region.other()), limit),
                   links_.pressure(region.other(), type, id, reports)});
}

}  // namespace shardbus::runtime

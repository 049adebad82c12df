#include "runtime/routing/arrivals.hpp"

#include <algorithm>

namespace shardbus::runtime {

namespace {

using wire::StateStatus;

// Acknowledgements repeat, because one may be lost with its link.
constexpr Duration kAckInterval = milliseconds(100);
constexpr std::size_t kArrivalAckBytes = std::size_t{32} << 10;

}  // namespace

void Arrivals::on_part(NodeKey from, Type& type, const wire::StatePart& part) {
  const ShardId id = part.shard.shard;
  if (!type.shards[id.value].region.may_receive(part.generation)) return;
  const Key key{type.index, id.value};
  auto found = arrivals_.find(key);
  if (part.index == 0 && (found == arrivals_.end() || found->second.generation < part.generation)) {
    if (found != arrivals_.end()) discard(found);
    found = arrivals_.emplace(key, Arrival{.from = from, .generation = part.generation}).first;
    found->second.acknowledged = context_.now;
  }
  if (found == arrivals_.end()) return;
  Arrival& arrival = found->second;
  if (arrival.from != from || arrival.generation != part.generation) return;
  if (arrival.status != StateStatus::receiving || part.index != arrival.parts) return;  // resent
  if (!append(arrival, part)) return context_.count(Count::malformed_frames);
  ++arrival.parts;
  arrival.unacknowledged += part.bytes.size() + wire::kStatePartOverhead;
  if (part.last) load(type, id, arrival);
  if (arrival.unacknowledged >= kArrivalAckBytes || arrival.status == StateStatus::failed)
    acknowledge(key, arrival);
}

bool Arrivals::append(Arrival& arrival, const wire::StatePart& part) const {
  const bool first = arrival.missing == 0;
  const std::uint64_t missing = first ? part.size : arrival.missing;
  if (part.bytes.size() > missing || (part.last && part.bytes.size() != missing)) return false;
  if (first) {
    arrival.states.push_back({std::string(part.id), {}});
    // Growing would need the state twice. The size is only a claim, so it is capped.
    constexpr std::uint64_t kReserveMax = std::uint64_t{256} << 20;
    arrival.states.back().state.reserve(
        std::min({part.size, context_.config.max_state_bytes, kReserveMax}));
  }
  arrival.states.back().state += part.bytes;
  arrival.missing = missing - part.bytes.size();
  return true;
}

void Arrivals::load(Type& type, ShardId id, Arrival& arrival) {
  EntityShard& shard = entities_.table.shard(*type.info, id);
  type.shards[id.value].entities = arrival.shard = &shard;
  const auto largest = std::ranges::max_element(
      arrival.states, {}, [](const core::SavedEntity& one) { return one.state.size(); });
  const std::size_t size = largest->state.size();
  const std::string largest_id = largest->id;
  entities_.moves.receive(shard, std::exchange(arrival.states, {}));
  arrival.status = StateStatus::loading;
  if (shard.backend->prepare_host(shard, size > wire::kPayloadBytesMax)) return;
  arrival.status = StateStatus::failed;
  arrival.failure = entity_name(shard, shard.cell(largest_id)) + " has a state of " +
                    std::to_string(size) + " bytes, and the workers take at most " +
                    std::to_string(wire::kPayloadBytesMax) + "; upgrade them";
}

// Of the first entity that has failed or is still loading; empty if there is none.
std::string Arrivals::load_failure(const EntityShard& shard) const {
  constexpr std::size_t kErrorBytesMax = 500;  // leaves room for the remedy
  for (const Cell::Owner& cell : shard.cells) {
    if (cell->work == nullptr) continue;
    if (const auto& fault = cell->work->state.fault()) {
      return entity_name(shard, *cell) +
             " could not be loaded: " + fault->substr(0, kErrorBytesMax) +
             "; fix `load`, or passivate the entity to discard its state";
    }
    if (!cell->work->turns.empty())
      return entity_name(shard, *cell) + " was not loaded in time; raise handoff_timeout";
  }
  return {};
}

void Arrivals::poll() {
  const Duration patience = DrainDeadlines::kStatePatience * context_.config.handoff_timeout;
  for (auto& [key, arrival] : arrivals_) {
    if (arrival.status != StateStatus::loading) continue;
    const EntityShard& shard = *arrival.shard;
    if (shard.mode != EntityShard::Mode::arriving || !shard.ready.empty()) continue;
    const Time advanced = std::max(shard.progress.advanced, context_.state_flowed);
    if (shard.turns > 0 && context_.now - advanced < patience) continue;
    arrival.failure = load_failure(shard);
    arrival.status = arrival.failure.empty() ? StateStatus::ready : StateStatus::failed;
    acknowledge(key, arrival);
    links_.flush(arrival.from);
  }
}

void Arrivals::acknowledge(const Key& key, Arrival& arrival) {
  arrival.unacknowledged = 0;
  arrival.acknowledged = context_.now;
  if (!links_.is_ready(arrival.from)) return;
  std::string envelope;
  wire::encode(envelope, wire::StateAck{{shards_.types()[key.first].name, ShardId{key.second}},
                                        arrival.generation,
                                        arrival.parts,
                                        arrival.status,
                                        arrival.failure});
  (void)links_.send_raw(arrival.from, envelope);
}

void Arrivals::settle(Type& type, ShardId id) {
  const core::Region& region = type.shards[id.value].region;
  const auto found = arrivals_.find({type.index, id.value});
  if (found == arrivals_.end() || !region.owns()) return;
  EntityShard* const shard = found->second.shard;
  if (shard == nullptr || region.generation() != found->second.generation) {
    discard(found);
    return;
  }
  arrivals_.erase(found);
  entities_.moves.adopt(*shard);
}

Arrivals::Iterator Arrivals::discard(Iterator arrival) {
  EntityShard* const shard = arrival->second.shard;
  const auto next = arrivals_.erase(arrival);  // first: destructors may lead back here
  if (shard != nullptr) entities_.moves.turn_away(*shard);
  return next;
}

void Arrivals::tick() {
  for (auto at = arrivals_.begin(); at != arrivals_.end();) {
    auto& [key, arrival] = *at;
    const core::Region& region = shards_.types()[key.first].shards[key.second].region;
    if (!region.may_receive(arrival.generation) || links_.gone().contains(arrival.from)) {
      at = discard(at);
      continue;
    }
    if (context_.now - arrival.acknowledged >= kAckInterval) acknowledge(key, arrival);
    ++at;
  }
}

Time Arrivals::next_deadline() const {
  Time next = kNever;
  for (const auto& [key, arrival] : arrivals_) {
    next = std::min(next, arrival.acknowledged + kAckInterval);
  }
  return next;
}

}  // namespace shardbus::runtime

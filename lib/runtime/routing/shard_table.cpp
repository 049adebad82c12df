#include "runtime/routing/shard_table.hpp"

#include <algorithm>

#include "base/model/table.hpp"
#include "wire/enqueue_codec.hpp"

namespace shardbus::runtime {

Type* ShardTable::search(std::string_view name) {
  const TypeInfo* const info = catalog_.find(name);
  return info == nullptr ? nullptr : last_type_ = &types_[info->index];
}

Type* ShardTable::add(std::string_view name, std::uint32_t shard_count) {
  TypeInfo* const info = catalog_.add(name, shard_count);
  if (info == nullptr) return nullptr;
  types_.push_back({info, info->name, info->index, 0, {}});
  fill(types_.back());
  return &types_.back();
}

void ShardTable::fill(Type& type) {
  type.shard_count = type.info->shard_count;
  type.shards.clear();
  type.shards.reserve(type.shard_count + kCutsMax);  // untouched, the spare pages cost nothing
  grow(type, ShardId{type.shard_count - 1});
}

bool ShardTable::grow(Type& type, ShardId id) {
  if (id.value >= type.shard_count + kCutsMax) return false;
  while (type.slots() <= id.value) {
    Shard& shard = type.shards.emplace_back(context_.self(), context_.config.buffered_messages);
    shard.region.on_term(highest_term_);
    // No client may send to a queue directly, because its message has to be checked first.
    shard.proxies = type.slots() > type.shard_count || type.name == wire::kEnqueue;
  }
  return true;
}

// A shard without an owner in the table is one that no member hosts; it may be that one just comes.
Errc ShardTable::ends_in(const Type& type, const Shard& shard) const {
  const TypeTable* rows = shardbus::find_type(table_, type.name);
  const auto index = static_cast<std::size_t>(&shard - type.shards.data());
  if (rows == nullptr) return type.info->hosted() ? Errc::expired : Errc::no_such_type;
  const bool splitting = !rows->unsettled.empty() || rows->map.version != type.info->map().version;
  const bool owned =
      splitting || index >= rows->entries.size() || rows->entries[index].owner != kNoNode;
  return owned ? Errc::expired : Errc::no_such_type;
}

bool ShardTable::has_host(std::string_view type) const {
  const TypeInfo* const own = catalog_.find(type);
  return (own != nullptr && own->hosted() && !own->refused && !context_.leaving) ||
         catalog_.hosted_elsewhere(type);
}

// What an older coordinator ordered and did not happen yet must not happen under a newer one.
void ShardTable::note_term(Term term) {
  if (term <= highest_term_) return;
  highest_term_ = term;
  for (Type& type : types_) {
    for (Shard& shard : type.shards) shard.region.on_term(term);
  }
}

void ShardTable::forget_sender(std::uint64_t sender) {
  std::erase_if(proxied_, [sender](const auto& one) { return one.first.second == sender; });
  std::erase_if(delayed_, [sender](const auto& one) { return one.first.second == sender; });
  for (Type& type : types_) {
    for (Shard& shard : type.shards) shard.region.forget_sender(sender);
  }
}

void ShardTable::on_sender_back(std::uint64_t sender) {
  for (Type& type : types_) {
    for (Shard& shard : type.shards) shard.region.on_sender_back(sender);
  }
}

RegionReport ShardTable::report(Term term, NodeKey claimant) const {
  RegionReport answer{term, claimant, context_.self(), {}};
  for (const Type& type : types_) {
    if (type.info->map().version > 0)
      answer.maps.push_back({type.name, type.shard_count, type.info->map()});
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      const core::Region& region = type.shards[i].region;
      const bool lost = region.state() == RegionState::none && region.lost_to() != kNoNode;
      if (region.state() == RegionState::none && !lost) continue;
      answer.shards.push_back({{type.name, ShardId{i}},
                               type.shard_count,
                               lost ? RegionState::forward : region.state(),
                               region.generation(),
                               lost ? region.lost_to() : region.other()});
    }
  }
  std::sort(answer.shards.begin(), answer.shards.end(),
            [](const auto& a, const auto& b) { return a.shard < b.shard; });
  return answer;
}

std::size_t ShardTable::owned() const {
  std::size_t total = 0;
  for (const Type& type : types_) {
    for (const Shard& shard : type.shards) total += shard.region.owns() ? 1 : 0;
  }
  return total;
}

core::RegionCounters ShardTable::region_counters() const {
  core::RegionCounters total = former_;
  for (const Type& type : types_) {
    for (const Shard& shard : type.shards) {
      const core::RegionCounters& one = shard.region.counters();
      total.stale_commands += one.stale_commands;
      total.stream_repeats += one.stream_repeats;
      total.stream_gaps += one.stream_gaps;
    }
  }
  return total;
}

void ShardTable::count_on(const ShardTable& former) {
  former_ = former.region_counters();
}

void ShardTable::add_counters(std::map<std::string, std::uint64_t>& counters) const {
  const core::RegionCounters total = region_counters();
  std::uint64_t parked = 0;
  for (const Type& type : types_) {
    for (const Shard& shard : type.shards) parked += shard.region.parked();
  }
  counters["stale_commands"] = total.stale_commands;
  counters["stream_repeats"] = total.stream_repeats;
  counters["stream_gaps"] = total.stream_gaps;
  counters["parked_in_moves"] = parked;
}

std::string ShardTable::unsettled(bool internals) const {
  std::string text;
  std::size_t more = 0;
  for (const Type& type : types_) {
    for (std::uint32_t i = 0; i < type.slots(); ++i) {
      const Shard& shard = type.shards[i];
      const RegionState state = shard.region.state();
      if (!type.info->uses(ShardId{i})) continue;
      const bool moving = shard.repartitions || shard.region.stopping() ||
                          state == RegionState::sending || state == RegionState::incoming;
      if (!moving && shard.route.may_send()) continue;
      if (!moving && ends_in(type, shard) == Errc::no_such_type) continue;  // the table says enough
      if (!text.empty()) {
        ++more;
        continue;
      }
      text = "shard " + std::to_string(i) + " of " + type.name +
             (moving ? " is moving" : why_closed(type, ShardId{i}));
      if (internals) {
        text += ": " + shard.region.state_text() +
                " via=" + std::to_string(shard.route.via().value) +
                " fence=" + std::to_string(shard.route.fence_id());
      }
    }
  }
  return more == 0 ? text : text + ", and " + std::to_string(more) + " more shards wait";
}

// Why nothing can be sent to a shard from here, for a person.
std::string ShardTable::why_closed(const Type& type, ShardId id) const {
  const core::Route& route = type.shards[id.value].route;
  const TypeTable* rows = shardbus::find_type(table_, type.name);
  const bool known = rows != nullptr && id.value < rows->entries.size();
  const NodeKey owner = known ? rows->entries[id.value].owner : kNoNode;
  if (owner == kNoNode) return " has no owner yet";
  if (links_.gone().contains(owner))
    return " was owned by a node that is gone, and has no new owner yet";
  if (route.fence_id() != 0)
    return " has just moved: earlier messages are still on their way to it";
  return " has an owner that has not been told of yet";
}

}  // namespace shardbus::runtime

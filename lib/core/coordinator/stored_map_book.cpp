#include "core/coordinator/stored_map_book.hpp"

#include <algorithm>

namespace shardbus::coordinator {
namespace {

constexpr std::size_t kStoredMapsMax = 1024;

}  // namespace

void StoredMapBook::note(const std::vector<TypeMap>& types) {
  for (const TypeMap& type : types) {
    const std::pair key(type.type, type.shard_count);
    if (maps_.size() >= kStoredMapsMax && !maps_.contains(key)) continue;
    PartitionMap& known = maps_[key];
    known = std::max(known, type.map);
  }
}

bool StoredMapBook::restore(Repartitioner& type, const std::vector<Peer>& peers, bool placed,
                            std::vector<Note>& notes) {
  const TypeMap& current = type.type();
  const auto stored = maps_.find({current.type, current.shard_count});
  if (stored == maps_.end() || stored->second <= current.map) return true;
  if (!placed) {
    const auto unknown = [](const Peer& peer) { return !peer.dead && !peer.heard; };
    if (std::ranges::any_of(peers, unknown)) return false;
    const std::string why = why_no_maps(peers);
    if (why.empty()) {
      type.learn(stored->second);
    } else {
      notes.push_back({"partition.failed", current.type + ": its stored map is not used: " + why});
    }
  }
  maps_.erase(stored);
  return true;
}

}  // namespace shardbus::coordinator

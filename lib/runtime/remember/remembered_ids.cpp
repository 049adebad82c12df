#include "runtime/remember/remembered_ids.hpp"

namespace shardbus::runtime {

RememberedIds::Entry* RememberedIds::find(Shard& shard, std::string_view id) {
  const auto found = shard.ids.find(id);
  return found == shard.ids.end() ? nullptr : &found->second;
}

void RememberedIds::mark(Shard& shard, std::string_view id, bool wanted) {
  if (shard.unwritten.insert_or_assign(std::string(id), wanted).second) ++unwritten_;
  changed_.insert(shard.entities->key());
}

RememberedIds::Entry& RememberedIds::remember(Shard& shard, std::string_view id) {
  const auto [at, added] = shard.ids.try_emplace(std::string(id));
  Entry& entry = at->second;
  if (added && shard.loaded) entry.stored = Stored::no;
  if (!std::exchange(entry.wanted, true)) mark(shard, id, true);
  return entry;
}

// The entry stays until the store agrees, so that a load cannot bring the id back.
void RememberedIds::forget(Shard& shard, std::string_view id, bool if_stored) {
  const auto [at, added] = shard.ids.try_emplace(std::string(id));
  Entry& entry = at->second;
  const bool unsure = if_stored && entry.stored != Stored::yes && (added || entry.wanted);
  if ((added && shard.loaded) || entry.stored == Stored::no || unsure) {
    if (unsure && shard.writing > 0) shard.withdrawn.insert(at->first);
    unwritten_ -= shard.unwritten.erase(at->first);
    shard.ids.erase(at);
    return;
  }
  entry.wanted = false;
  entry.stored = Stored::maybe;
  mark(shard, id, false);
}

void RememberedIds::relocate(const std::string& type, const RememberedId& stored, ShardId to) {
  relocations_.push_back({type, to.value, stored.id, true});
  relocations_.push_back({type, stored.shard, stored.id, false});
}

RememberedIds::Write RememberedIds::begin_write() {
  Write write{std::exchange(relocations_, {}), {}};
  write.shards.resize(write.changes.size());
  for (const std::uint64_t key : std::exchange(changed_, {})) {
    Shard& shard = shards_.at(key);
    for (const auto& [id, wanted] : std::exchange(shard.unwritten, {})) {
      if (Entry* const entry = find(shard, id)) entry->stored = Stored::maybe;
      const TypeInfo& type = *shard.entities->kind.info;
      const ShardId root = type.partitioner != nullptr ? shard.entities->id : type.root_of(id);
      write.changes.push_back({type.name, root.value, id, wanted});
      write.shards.push_back(&shard);
      ++shard.writing;
    }
  }
  unwritten_ = 0;
  return write;
}

void RememberedIds::end_write(const Write& write, bool succeeded) {
  for (std::size_t i = 0; i < write.changes.size(); ++i) {
    const RememberChange& change = write.changes[i];
    Shard* const shard = write.shards[i];
    if (shard == nullptr) {
      if (!succeeded) relocations_.push_back(change);
      continue;
    }
    const bool withdrawn = shard->withdrawn.contains(change.id);
    if (--shard->writing == 0) shard->withdrawn.clear();
    if (shard->unwritten.contains(change.id)) continue;  // it has changed again
    if (withdrawn) {
      if (succeeded) mark(*shard, change.id, false);
    } else if (!succeeded) {
      mark(*shard, change.id, change.remembered);
    } else if (!change.remembered) {
      shard->ids.erase(change.id);
    } else if (Entry* const entry = find(*shard, change.id)) {
      entry->stored = Stored::yes;
    }
  }
}

}  // namespace shardbus::runtime

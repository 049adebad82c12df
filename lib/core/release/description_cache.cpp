#include "core/release/description_cache.hpp"

namespace shardbus::release {

Result<DescriptionPtr> DescriptionCache::get(const std::string& type, const Behaviour& behaviour) {
  if (const auto known = entries_.find(type); known != entries_.end()) {
    if (known->second.behaviour == behaviour) return known->second.description;
    bytes_ -= known->second.bytes();
    entries_.erase(known);
  }
  Result<DescriptionPtr> parsed = description_of(behaviour);
  if (!parsed || *parsed == nullptr) return parsed;
  Entry entry{behaviour, *parsed};
  if (entries_.size() == kEntriesMax || bytes_ + entry.bytes() > kBytesMax) *this = {};
  bytes_ += entry.bytes();
  entries_.emplace(type, std::move(entry));
  return parsed;
}

}  // namespace shardbus::release

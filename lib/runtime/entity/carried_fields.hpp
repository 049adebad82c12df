// The fields of entities in memory that their hosts do not know.
#pragma once

#include "core/release/handover.hpp"
#include "runtime/catalog/type_releases.hpp"

namespace shardbus::runtime {

// For the entities of one shard. What was hidden from an object is in each state that it saves.
class CarriedFields {
 public:
  // For a state that a host of `release` is about to load.
  void hide(std::string_view id, release::SavedState& state, const TypeReleases& releases,
            std::uint64_t release);
  // For a state that the entity's object has saved; it may be null.
  [[nodiscard]] release::SavedState restored(std::string_view id, release::SavedState saved) const;
  // The entity's object is gone.
  void forget(std::string_view id) {
    if (!hidden_.empty()) [[unlikely]]
      hidden_.erase(std::string(id));
  }

 private:
  std::map<std::string, release::HiddenFields, std::less<>> hidden_;  // by entity
};

// What each running release that cannot load this saved state lacks, by its digest.
std::map<std::uint64_t, release::Lack> lacks_in_saved(const release::SavedState& state,
                                                      const TypeReleases& releases);

}  // namespace shardbus::runtime

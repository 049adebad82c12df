#include "runtime/entity/carried_fields.hpp"

namespace shardbus::runtime {

void CarriedFields::hide(std::string_view id, release::SavedState& state,
                         const TypeReleases& releases, std::uint64_t release) {
  forget(id);
  release::HiddenFields hidden =
      release::hand_over(state, releases.history(), release, releases.gaps_of(release));
  if (!hidden.empty()) hidden_.emplace(id, std::move(hidden));
}

release::SavedState CarriedFields::restored(std::string_view id, release::SavedState saved) const {
  const auto found = hidden_.find(id);
  if (saved == nullptr || found == hidden_.end()) return saved;
  return std::make_shared<const std::string>(release::restore(*saved, found->second));
}

std::map<std::uint64_t, release::Lack> lacks_in_saved(const release::SavedState& state,
                                                      const TypeReleases& releases) {
  std::map<std::uint64_t, release::Lack> lacks;
  if (state == nullptr) return lacks;
  for (const auto& [digest, gaps] : releases.gaps()) {
    const release::Description& host = *releases.history().find(digest)->description;
    if (auto lack = release::lack_in_saved(state, host, gaps)) lacks.emplace(digest, *lack);
  }
  return lacks;
}

}  // namespace shardbus::runtime

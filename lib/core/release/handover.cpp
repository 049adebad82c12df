#include "core/release/handover.hpp"

#include <algorithm>

namespace shardbus::release {
namespace {

Recovery as_stored(const SavedState& state, const Description& host) {
  Recovery stored;
  stored.state = {0, host.version, state};
  return stored;
}

// Hiding the old name would let the entity go on with the default of the new one.
bool renames_a_field(const History& history, const Description& host) {
  return std::ranges::any_of(history.releases(), [&host](const Release& other) {
    return !other.retired && !first_conflict(state_differences(host, *other.description)).empty() &&
           !first_conflict(state_differences(*other.description, host)).empty();
  });
}

}  // namespace

std::optional<Lack> lack_in_saved(const SavedState& state, const Description& host,
                                  const Gaps& gaps) {
  // An older declaration may drop what it does not know, and is documented to.
  return host.defined ? gaps.lack_in(as_stored(state, host)) : std::nullopt;
}

HiddenFields hand_over(SavedState& state, const History& history, std::uint64_t digest,
                       const Gaps* gaps) {
  const Release* const own = history.find(digest);
  if (own == nullptr) return {};
  const Description& host = *own->description;
  HiddenFields hidden;
  if (gaps != nullptr && gaps->concerns_data()) {
    Recovery stored = as_stored(state, host);
    hidden = gaps->narrow(stored);
    state = stored.state.data;
  }
  // A carried field outlives the nodes that knew its release. A defined type has no keys but its
  // declared fields, so any other is such a field.
  if (!host.defined || !has_undeclared_fields(*state, host.state) || renames_a_field(history, host))
    return hidden;
  Narrowed shown = narrow(*state, host.state, host.state, ExtraFields::hide_any, &hidden);
  if (shown.lack.empty()) state = std::make_shared<const std::string>(std::move(shown.value));
  return hidden;
}

}  // namespace shardbus::release

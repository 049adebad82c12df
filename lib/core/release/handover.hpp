// What a host of a type in memory gets of a state that another host has saved.
#pragma once

#include "core/release/gaps.hpp"

namespace shardbus::release {

using SavedState = std::shared_ptr<const std::string>;

// Nothing if `host`, whose gaps these are, can load the state.
std::optional<Lack> lack_in_saved(const SavedState& state, const Description& host,
                                  const Gaps& gaps);

// Replaces `state` by what the release `digest` can load, and returns the fields to put back when
// its host saves the entity. `gaps` are that release's, or null if it has none.
HiddenFields hand_over(SavedState& state, const History& history, std::uint64_t digest,
                       const Gaps* gaps);

}  // namespace shardbus::release

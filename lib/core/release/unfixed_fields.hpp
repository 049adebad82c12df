// Finds the added fields whose value a recovery from events may draw anew, such as a random id.
#pragma once

#include "base/model/changes.hpp"
#include "core/release/history.hpp"

namespace shardbus::release {

// Whether a defined release with events has a state field that an earlier release lacks, and that
// is not in the entity's snapshot. Its default says nothing, because a constructor may replace it.
bool has_unfixed_field(const History& history, std::uint64_t digest, const Recovery& stored);

}  // namespace shardbus::release

// SplitKey::place and unplace. Errors: both throw ResultError.
#pragma once

#include <vector>

#include "api/hotkeys/copies.hpp"
#include "shardbus/split_key.hpp"

namespace shardbus::detail {

std::vector<CopyPlacement> pin_copies(const Copies& copies, const SpreadOptions& options);
std::vector<CopyPlacement> unpin_copies(const Copies& copies, const SpreadOptions& options);

}  // namespace shardbus::detail

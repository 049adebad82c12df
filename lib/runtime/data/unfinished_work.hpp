// Finds what keeps the entities of a testing node from coming to rest. Call at the end of a pass.
#pragma once

#include "runtime/data/data_parts.hpp"

namespace shardbus::runtime {

// Whether a message is queued, running or being committed. Those for a later time do not count.
bool has_unfinished_work(DataParts& parts);
// A hosted type that lacks some of its shards, or null.
const TypeInfo* unplaced_type(DataParts& parts);
// Errors: no_such_type if a tell or stored message waits for a type that nobody hosts. Other asks
// count only with `asks`, because their callers get that error and may expect it.
Status check_receivers(DataParts& parts, bool asks);
// The error, with a remedy, for work that has gone on for `waited`.
Status explain_unfinished_work(DataParts& parts, milliseconds waited);

}  // namespace shardbus::runtime

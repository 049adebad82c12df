// Lets identical asks of a read-only method share one execution.
//
// Only asks that were queued before an execution began share it, so it sees every write that was
// acknowledged to their callers, even a write outside the entity.
#pragma once

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// The first queued message that need not wait for an equal read to end. Only a read overtakes
// those.
Letter* first_unshared(const Work& work);
// Among the asks equal to `letter`, the one that waits longest.
Letter& most_patient_read(const Work& work, Letter& letter);
// Takes the equal asks that no write precedes, and has the call of `leader` answer them.
Letters share_read(Work& work, const Letter& leader, Time now);

}  // namespace shardbus::runtime

// Lets identical asks of a read-only method share one execution.
//
// Only asks that were queued before an execution began share it, so it sees every write that was
// acknowledged to their callers, even a write outside the entity.
#pragma once

#include "runtime/entity/entity_table.hpp"

namespace shardbus::runtime {

// Whether the ask should wait for a running read, so that others can gather behind it.
bool awaits_same_read(const Work& work, const Letter& letter);
// Among the asks equal to the first in the mailbox, the one that waits longest.
Letter& most_patient_read(const Work& work);
// Takes the equal asks that no write precedes, and has the call of `leader` answer them.
Letters share_read(Work& work, const Letter& leader, Time now);

}  // namespace shardbus::runtime

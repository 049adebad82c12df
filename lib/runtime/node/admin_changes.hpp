// Derives the events of the `cluster` topic from two successive views.
#pragma once

#include "observe/event_journal.hpp"
#include "runtime/node/readiness.hpp"

namespace shardbus::runtime {

void record_changes(const ClusterView& before, const ClusterView& after,
                    observe::EventJournal& journal);

}  // namespace shardbus::runtime

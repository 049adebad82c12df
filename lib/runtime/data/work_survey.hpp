// This node's part in the waves of a TerminationDetector.
#pragma once

#include "base/model/work_probe.hpp"

namespace shardbus::runtime {

struct DataParts;

// The report is `done` only when the messages within the probe's scope that were here at its cut
// have been handled or cannot be, and all that this node had routed by then is with its owners.
WorkReport survey_work(DataParts& parts, const WorkProbe& probe);

}  // namespace shardbus::runtime

// An operator's asks about the stored tells that this node holds. See ENQUEUE.md.
#pragma once

#include "runtime/data/data_parts.hpp"

namespace shardbus::runtime {

// The reply to `queues`.
std::string describe_queues(DataParts& parts);
// Turns some of the stored tells for a type without a worker into dead letters, and answers with
// their number once that is committed.
void give_up_queued(DataParts& parts, const std::string& type, const ReplyAddress& to);

}  // namespace shardbus::runtime

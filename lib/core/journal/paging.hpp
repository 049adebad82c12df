// Decides what a reader of an entity's events gets, from what the store has.
#pragma once

#include "wire/events_codec.hpp"

namespace shardbus::core {

// What to read for the request, without its entity. No event after `committed` is shown.
JournalRange range_for(const wire::EventsRequest& request, std::uint64_t committed);

// `slice` is what the store had in that range. The page continues the request's position without a
// gap, and is empty only at the end of the history. If `now` or `oldest` ends at a position
// that lacks both an event and a time, the caller has to give that an Anchor.
// Errors: history_expired, history_changed, too_large, store_corrupt.
Result<wire::EventsPage> page_for(const wire::EventsRequest& request, std::uint64_t committed,
                                  JournalSlice slice);

}  // namespace shardbus::core

// The members' replies to `releases` as one report. The functions are pure.
#pragma once

#include "ctl/workers/report.hpp"

namespace shardbusctl {

// Gives `types` and `missing`. A type's numbers are those of its `node`, the member that knows it
// best. A release that only other members know has no number, and names one of them as its `node`.
Json join_releases(const MemberReplies& replies);

// Copies the differences from one member's reply about the type into the releases of that `node`.
void add_differences(Json& type, const Json& reply);

// The members that have to retire the release, in order.
std::vector<std::string> members_to_retire(const MemberReplies& replies, const Json& type,
                                           const Json& release);

}  // namespace shardbusctl

// The members' replies to `workers` or `failures` as one report. The functions are pure.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>

#include "ctl/payload_json.hpp"

namespace shardbusctl {

using MemberReplies = std::map<std::string, shardbus::Result<Json>>;

// The members that gave an error. `if_older` is the text for one that lacks the method.
Json missing_members(const MemberReplies& replies, const char* if_older);
// One line for each of a report's `missing`.
std::string render_missing_members(const Json& report);

// Both give each row its `node`, and list the members that gave an error under `missing`.
Json join_workers(const MemberReplies& replies);
Json join_failures(const MemberReplies& replies);

std::string render_workers(const Json& report);
std::string render_failures(const Json& report);

}  // namespace shardbusctl

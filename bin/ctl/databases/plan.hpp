// The autopilot's moves between databases, as parts of `plan` and `history`.
#pragma once

#include "ctl/session.hpp"

namespace shardbusctl {

// Adds the key `databases`, if the autopilot watches any.
void add_database_plan(Session& session, Json& plan);
std::string render_database_plan(const Json& plan);
// Merges them by time into the reply to `query`.
Json with_database_history(Session& session, const Json& query, Json changes);

}  // namespace shardbusctl

// One administrative ask to every member.
#pragma once

#include "ctl/session.hpp"
#include "ctl/workers/report.hpp"

namespace shardbusctl {

// Asks all at once, so that silent members cost one timeout together.
MemberReplies ask_members(Session& session, std::string_view method,
                          std::string_view payload = kNilPayload);

// `node` is its status, or its row of `members`.
bool is_older_than_0_4(const Json& node);

}  // namespace shardbusctl

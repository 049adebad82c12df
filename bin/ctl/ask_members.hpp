// One administrative ask to every member.
#pragma once

#include "ctl/session.hpp"
#include "ctl/workers/report.hpp"

namespace shardbusctl {

// Asks all at once, so that silent members cost one timeout together.
MemberReplies ask_members(Session& session, std::string_view method,
                          std::string_view payload = kNilPayload);

}  // namespace shardbusctl

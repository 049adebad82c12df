// The commands that read stored data: store status, state, events TYPE ID and dead-letters.
#pragma once

#include <functional>

#include "ctl/cli_fwd.hpp"
#include "ctl/session.hpp"
#include "ctl/store/follow.hpp"

namespace shardbusctl {

void add_store_commands(CLI::App& app, const Globals& globals);

// Adds the form `TYPE ID` to the command `events`, which otherwise calls `follow`.
void add_stored_events(CLI::App& events, const Globals& globals, std::function<void()> follow,
                       std::function<FollowLimits()> limits);

}  // namespace shardbusctl

// Asks a person before a command destroys something.
#pragma once

#include "ctl/session.hpp"

namespace shardbusctl {

// Whether a person is there to answer: all streams are terminals, and --json is not given.
bool can_confirm(const Globals& globals);
// Anything but a yes is a no.
bool confirms(const std::string& question);

}  // namespace shardbusctl

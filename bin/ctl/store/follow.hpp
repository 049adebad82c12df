// `events TYPE ID --follow`.
#pragma once

#include "ctl/commands.hpp"

namespace shardbusctl {

// When a command that follows something ends. Either may be absent.
struct FollowLimits {
  std::optional<std::size_t> count;
  std::optional<milliseconds> duration;
};

// Prints one line of JSON for each event after that position.
void follow_entity(const Globals& globals, const std::string& type, const std::string& id,
                   const std::string& after, const FollowLimits& limits);

}  // namespace shardbusctl

// `shards --latency`.
#pragma once

#include "ctl/session.hpp"

namespace shardbusctl {

// `types`: the reply to `shards`. `only`: the name of its one type, or null.
void print_latency(Session& session, const Json& types, const Json& only);

}  // namespace shardbusctl

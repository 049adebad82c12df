// The options of the built-in topics, and of the PULL and PUB ports.
#pragma once

#include <vector>

#include "daemon/options.hpp"

namespace shardbusd {

std::vector<Option> pubsub_options();

}  // namespace shardbusd

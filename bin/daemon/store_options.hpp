// The rows of the option table for durable and remembered entities.
#pragma once

#include <vector>

#include "daemon/options.hpp"

namespace shardbusd {

std::vector<Option> store_options();
std::vector<Option> remember_options();
std::vector<Option> testing_options();

}  // namespace shardbusd

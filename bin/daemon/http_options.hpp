// The rows of the option table for the HTTP endpoint and for tracing.
#pragma once

#include <vector>

#include "daemon/address_checks.hpp"
#include "daemon/options.hpp"

namespace shardbusd {

std::vector<Option> http_options();
// What is wrong with them beyond their form.
std::vector<AddressProblem> check_http_options(const DaemonOptions& options);

}  // namespace shardbusd

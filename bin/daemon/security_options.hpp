// The rows of the option table for keys, access rules, the audit log and limits.
#pragma once

#include <vector>

#include "daemon/address_checks.hpp"
#include "daemon/options.hpp"

namespace shardbusd {

std::vector<Option> security_options();
// Reads the key, access and token files, and checks that the audit log could be opened. It creates
// nothing.
std::vector<AddressProblem> check_security_files(const DaemonOptions& options);

}  // namespace shardbusd

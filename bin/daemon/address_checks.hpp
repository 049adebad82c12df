// Finds addresses that are well-formed but cannot work.
#pragma once

#include <string>
#include <vector>

#include "daemon/options.hpp"

namespace shardbusd {

struct AddressProblem {
  std::string key;  // of the option to change
  std::string text;
};

// What Node::start would refuse on any machine. Each address by itself must have been checked.
std::vector<AddressProblem> check_addresses(const DaemonOptions& options);
// Listen hosts that this machine does not have. Resolves names, so it may block. A port that is in
// use is no problem: the node that is about to be restarted may hold it.
std::vector<AddressProblem> check_listen_hosts(const DaemonOptions& options);

}  // namespace shardbusd

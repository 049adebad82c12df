// The command `releases check`, which says whether a build can be deployed.
#pragma once

#include "ctl/session.hpp"

namespace shardbusctl {

struct CheckArguments {
  std::string file;
  std::vector<std::string> against;  // oldest first; none: the cluster's releases
  bool strict = false;
};

void check_releases(const Globals& globals, const CheckArguments& given);

}  // namespace shardbusctl

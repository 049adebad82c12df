// What is wrong, in sentences that are safe to print. The functions are pure.
#pragma once

#include <string>
#include <vector>

#include "ctl/payload_json.hpp"

namespace shardbusctl {

using Problems = std::vector<std::string>;

// From a reply to `status`.
Problems node_problems(const Json& status);
// From a reply to `workers`, or from those of several nodes with their lists joined.
Problems application_problems(const Json& report);

// One line for each.
std::string render_problems(const Problems& problems);

}  // namespace shardbusctl

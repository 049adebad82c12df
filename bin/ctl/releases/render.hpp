// Releases as text for people. The functions are pure.
#pragma once

#include <cstdint>
#include <string>

#include "ctl/payload_json.hpp"

namespace shardbusctl {

// "release 2 of cart". The digest stands in for a missing number.
std::string release_title(const Json& type, const Json& release);

// Each takes what its command prints with --json.
std::string render_releases(const Json& report, std::int64_t now_ms);
std::string render_description(const Json& release);
std::string render_retirement(const Json& retirement);
std::string render_release_check(const Json& check);

}  // namespace shardbusctl

// The administrative methods of lib/wire/RELEASES.md.
#pragma once

#include "runtime/data/data_parts.hpp"

namespace shardbus::runtime {

bool is_release_method(std::string_view method);
// Answers `to`, now or once a change is stored.
void answer_release_method(DataParts& parts, std::string_view method, std::string_view payload,
                           const ReplyAddress& to);

}  // namespace shardbus::runtime

// Says what is wrong with a malformed envelope, for the author of the client that sent it.
#pragma once

#include <string>
#include <string_view>

namespace shardbus::wire {

// `bytes` begin with an envelope that next_envelope found malformed. The text names the field and
// the expected type, and never repeats the sender's data.
std::string diagnose(std::string_view bytes);

}  // namespace shardbus::wire

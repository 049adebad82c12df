// Lets another messenger go beneath the one that adds an operation id.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "shardbus/message.hpp"

namespace shardbus::detail {

// If `with_operation` made `via`: replaces it by the messenger that it wraps, and gives the id.
std::optional<std::string> take_operation(std::shared_ptr<Messenger>& via);

}  // namespace shardbus::detail

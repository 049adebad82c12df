// Lets another messenger go beneath those that add an operation id and retries.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "shardbus/message.hpp"
#include "shardbus/retry.hpp"

namespace shardbus::detail {

// If `with_operation` made `via`: replaces it by the messenger that it wraps, and gives the id.
std::optional<std::string> take_operation(std::shared_ptr<Messenger>& via);
// Likewise for `with_retry`.
std::optional<AskRetryPolicy> take_retry(std::shared_ptr<Messenger>& via);

}  // namespace shardbus::detail

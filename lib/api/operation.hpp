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
// Likewise for `refusing_nil`, which makes a nil reply an error.
bool take_nil_refusal(std::shared_ptr<Messenger>& via);
std::shared_ptr<Messenger> refusing_nil(std::shared_ptr<Messenger> via);

// For a final class. It is much quicker than dynamic_cast, and callers may use it for each ask.
template <class Wrapper>
std::shared_ptr<Wrapper> as_wrapper(const std::shared_ptr<Messenger>& via) {
  static_assert(std::is_final_v<Wrapper>);
  const Messenger* const object = via.get();
  if (object == nullptr || typeid(*object) != typeid(Wrapper)) return nullptr;
  return std::static_pointer_cast<Wrapper>(via);
}

}  // namespace shardbus::detail
